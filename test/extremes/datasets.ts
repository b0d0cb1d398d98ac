import type { Prng } from "../../sim/prng.ts";
import type { CommandGroup } from "../../src/protocol/commands/definition.ts";
import { type Step, single, stepOf } from "./step.ts";
import { filled, size, text, times } from "./values.ts";

/** Returns the names of the two keys that `dataset` creates for a command group. */
export function keysOf(group: CommandGroup): readonly string[] {
  return [`${group}:0`, `${group}:1`];
}

/** The command groups that have a data type. */
export const dataGroups = [
  "string",
  "bitmap",
  "hyperloglog",
  "hash",
  "list",
  "set",
  "sorted-set",
  "geo",
  "stream",
] as const;

/** Returns steps that create the keys of a group, with many short elements or a few long ones. */
export function dataset(random: Prng, group: CommandGroup): Step[] {
  if (group === "generic") return manyKeys(random);
  return keysOf(group).flatMap((key) => {
    if (group === "bitmap" && random.chance(0.5))
      return times(3, () => single("SETBIT", key, size(random, 2 ** 32 - 1), 1));
    if (group === "string" || group === "bitmap") return [single("SET", key, text(random, 8 << 20))];
    const [count, element] = elements(random);
    if (group === "stream") return stream(random, key, Math.min(count, 3000), element);
    const adders: Partial<Record<CommandGroup, readonly [string, (i: number) => string[]]>> = {
      hyperloglog: ["PFADD", (i) => [element(i)]],
      hash: ["HSET", (i) => [element(i), element(i)]],
      list: ["RPUSH", (i) => [element(i)]],
      set: ["SADD", (i) => [element(i)]],
      "sorted-set": ["ZADD", (i) => [String(count % 2 === 0 ? i : 0), element(i)]],
      geo: ["GEOADD", (i) => [String(13 + (i % 100) / 1000), String(52 + i / 1e6), element(i)]],
    };
    const adder = adders[group];
    return adder === undefined ? [] : batches([adder[0], key], times(count, adder[1]));
  });
}

/** Chooses the number of elements of a collection, and their names. Long names differ only at the end. */
function elements(random: Prng): [count: number, element: (i: number) => string] {
  if (random.chance(0.6)) return [size(random, 50_000), String];
  const prefix = filled(random.pick(["a", "0"]), size(random, 2 << 20));
  return [
    size(random, Math.min(50_000, Math.ceil((4 << 20) / prefix.length))),
    (i) => (i === 0 ? "0" : prefix + i),
  ];
}

function batches(head: readonly string[], items: readonly string[][]): Step[] {
  const length = 5000;
  return times(Math.ceil(items.length / length), (i) =>
    stepOf([...head, ...items.slice(i * length, (i + 1) * length).flat()]),
  );
}

function manyKeys(random: Prng): Step[] {
  const prefix = filled("a", size(random, 65_000));
  const count = size(random, Math.min(20_000, Math.ceil((2 << 20) / prefix.length)));
  return batches(
    ["MSET"],
    times(count, (i) => [prefix + i, String(i)]),
  );
}

function stream(random: Prng, key: string, count: number, element: (i: number) => string): Step[] {
  const entries = times(count, (i) => ["XADD", key, `${i + 1}-0`, element(i % 2), element(i)]);
  const groups = times(size(random, 300), (i) => [
    ["XGROUP", "CREATE", key, String(i), "0"],
    ["XREADGROUP", "GROUP", String(i), "0", "COUNT", i === 0 ? "3000" : "1", "STREAMS", key, ">"],
  ]).flat();
  const commands = [...entries, ...groups];
  return times(Math.ceil(commands.length / 500), (i) => ({
    commands: commands.slice(i * 500, (i + 1) * 500),
    isMulti: true,
  }));
}
