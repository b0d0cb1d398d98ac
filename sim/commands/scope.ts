import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../../src/protocol/commands/keys.ts";
import { arityFits, commandNamed } from "../../src/protocol/commands/table.ts";
import { lower, toBytes } from "../../test/differential/conversation.ts";

/** The part of the data that a client uses: the keys with its hash tags, in database 0 and two further ones. */
export interface Scope {
  readonly tags: readonly string[];
  readonly databases: readonly [number, number];
}

/** Returns undefined if the command is unknown, or has a wrong number of arguments. */
export function commandIn(args: readonly Buffer[]): Command | undefined {
  const name = lower(args[0]);
  const command = commandNamed(`${name}|${lower(args[1])}`) ?? commandNamed(name);
  return command !== undefined && arityFits(command, args.length) ? command : undefined;
}

/** Returns the positions of a command's keys and key patterns. */
export function keysIn(args: readonly Buffer[]): number[] {
  const command = commandIn(args);
  if (command === undefined) return [];
  const encoded = encodeArguments(args);
  const keys = keySpecsOf(command).flatMap((spec) => keyPositions(spec, encoded, 0) ?? []);
  if (command.reaches === "destinations") return [1, ...positionsAfter(args, "store", "storedist")];
  if (command.reaches !== "sortOptions") return keys;
  return [1, ...positionsAfter(args, "by", "get", "store").filter((at) => lower(args[at]) !== "#")];
}

/** Returns the positions of a command's database numbers. */
export function databasesIn(args: readonly Buffer[]): number[] {
  const name = commandIn(args)?.fullName ?? "";
  return { select: [1], move: [2], swapdb: [1, 2], copy: positionsAfter(args, "db") }[name] ?? [];
}

/** Rewrites a command so that it uses only keys with `tag`, and only the databases of `scope`. */
export function confine(args: readonly Buffer[], scope: Scope, tag: string): Buffer[] {
  const name = lower(args[0]);
  const [keys, databases] = [keysIn(args), databasesIn(args)];
  return args.map((arg, at) => {
    if (keys.includes(at) || (name === "keys" && at === 1)) return Buffer.concat([toBytes(tag), arg]);
    if (!databases.includes(at) || !/^\d\d?$/.test(lower(arg))) return arg;
    const db = Number(arg);
    return db === 0 && name !== "swapdb" ? arg : toBytes(scope.databases[db % 2]!);
  });
}

function positionsAfter(args: readonly Buffer[], ...keywords: readonly string[]): number[] {
  return [...args.keys()].filter((at) => at > 2 && keywords.includes(lower(args[at - 1])));
}
