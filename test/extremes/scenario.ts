import { Prng } from "../../sim/prng.ts";
import { memoryRowPrefix } from "../../src/engine/state/stored-settings.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { commandStep, engineCommands, wrapped } from "./commands.ts";
import type { Load } from "./container.ts";
import { dataGroups, dataset, keysOf } from "./datasets.ts";
import { etcdDataset, etcdRead, etcdStep } from "./etcd.ts";
import { jsonCommand, jsonDataset, jsonRead } from "./json.ts";
import { allocation, libraryCall } from "./lua-calls.ts";
import { recursion } from "./lua-recursion.ts";
import { largeSource } from "./lua-source.ts";
import { hyperLogLog, restorePayload } from "./payloads.ts";
import { type Step, single, stepOf } from "./step.ts";
import { times } from "./values.ts";

/** The input for one seed. It starts on empty engines. */
export interface Scenario {
  /** The requests that every member executes. */
  readonly steps: readonly Step[];
  /** Generates a request for one member alone. The member ignores it unless it is read-only. */
  read(random: Prng): Step;
  /** Multiplies the CPU time that a command may take without yielding. */
  readonly cpuFactor?: number;
}

export const kinds = ["lua", "commands", "etcd", "json"] as const;
export type Kind = (typeof kinds)[number];

const generators: Readonly<Record<Kind, (random: Prng) => Scenario>> = { lua, commands, etcd, json };

/** Generates the scenario of a seed. Even seeds use the budgets of a member with 512 MiB. */
export function scenarioOf(kind: Kind, seed: number): Scenario {
  const scenario = generators[kind](new Prng(Math.imul(seed, 0x2c1b3c6d)));
  if (seed % 2 === 1) return scenario;
  const small = single("KVORUM", "SETTINGS", "ALWAYS", 0, `${memoryRowPrefix}n1`, `${2 ** 29} Infinity`);
  return { ...scenario, steps: [small, ...scenario.steps] };
}

/** Returns the steps of a scenario that a client can send, and that do not block it. */
export function clientLoadOf({ steps }: Scenario): Load {
  const sent = steps.filter(({ commands: [words] }) => {
    const name = words![0]!.toLowerCase();
    return name !== "kvorum" && !commandNamed(name)?.waits;
  });
  return { steps: sent };
}

function lua(random: Prng): Scenario {
  const programs = times(8, () =>
    random.pick([recursion, largeSource, libraryCall, libraryCall, allocation])(random),
  );
  const steps = programs.flatMap((program): Step[] => {
    const route = random.below(10);
    if (route === 0)
      return [
        {
          commands: [
            ["INCR", "n"],
            ["EVAL", program, "0"],
          ],
          isMulti: true,
        },
      ];
    if (route === 1) return [single("EVAL", "return assert(loadstring(ARGV[1]))()", 0, program)];
    if (route === 2) return [single("EVAL_RO", program, 0)];
    if (route === 3) return [single("FUNCTION", "LOAD", "REPLACE", `#!lua name=l\n${program}`)];
    if (route > 4) return [single("EVAL", program, 0)];
    const library = `#!lua name=l\nredis.register_function('f', function(KEYS, ARGV) ${program} end)`;
    return [single("FUNCTION", "LOAD", "REPLACE", library), single("FCALL", "f", 0)];
  });
  // A low time limit lets more programs run in the same time. Only the highest limit reaches the largest sizes.
  const limit = single("KVORUM", "SCRIPTTIME", random.pick([10, 10, 150]));
  return { steps: [limit, ...steps], read: (other) => single("EVAL_RO", other.pick(programs), 0) };
}

function commands(random: Prng): Scenario {
  const group = random.pick(dataGroups);
  const hasManyKeys = random.chance(0.3);
  const ofGroup = engineCommands.filter(
    (command) => command.group === group || (group === "geo" && command.group === "sorted-set"),
  );
  const generic = engineCommands.filter((command) => ![...dataGroups, "json"].includes(command.group));
  const generate = (source: Prng, accepts: (command: Command) => boolean): Step =>
    commandStep(source, source.pick((source.chance(0.65) ? ofGroup : generic).filter(accepts)), group);
  const crafted = (): Step => {
    const key = random.pick(keysOf(group));
    if (group === "hyperloglog") return single("SET", key, hyperLogLog(random));
    return single("RESTORE", key, 0, restorePayload(random), "REPLACE");
  };
  const steps = [
    single("SESSION", "OPEN", 3_600_000),
    single("KVORUM", "SCRIPTTIME", random.pick([10, 10, 150])),
    single("LEASE", "GRANT", 60_000),
    ...(random.chance(0.3) ? [single("ETCD", "KEEP", "")] : []),
    ...dataset(random, group),
    ...(hasManyKeys ? dataset(random, "generic") : []),
    ...times(40, () => (random.chance(0.04) ? crafted() : generate(random, () => true))),
  ];
  return { steps, read: (other) => generate(other, (command) => command.route === "read") };
}

function etcd(random: Prng): Scenario {
  return {
    steps: [
      single("KVORUM", "SCRIPTTIME", 1_000),
      ...etcdDataset(random),
      ...times(12, () => etcdStep(random)),
    ],
    read: etcdRead,
  };
}

function json(random: Prng): Scenario {
  const steps = [
    single("SESSION", "OPEN", 3_600_000),
    single("KVORUM", "SCRIPTTIME", random.pick([10, 10, 150])),
    ...(random.chance(0.3) ? [single("ETCD", "KEEP", "")] : []),
    // Writes soon destroy the shape of a document, so the keys are replaced several times.
    ...times(4, () => [...jsonDataset(random), ...times(8, () => jsonStep(random))]).flat(),
  ];
  const hasNestedArrays = steps.some(({ commands: [words] }) =>
    words!.some((word) => word.length > 100_000 && word.includes("]],[[")),
  );
  return {
    steps,
    read: (other) => stepOf(jsonRead(other)),
    // A JSON command never yields, and may use the 5 s of `limits.atOnceWorkMax`. On many nested arrays,
    // that work takes up to 26 s. Counting more for them would reject commands that earlier releases execute.
    cpuFactor: hasNestedArrays ? 13 : 4,
  };
}

function jsonStep(random: Prng): Step {
  if (random.chance(0.1)) {
    const ofGroup = engineCommands.filter(({ group }) => group === "json");
    return commandStep(random, random.pick(ofGroup), "json");
  }
  const words = jsonCommand(random);
  return wrapped(random, commandNamed(words[0]!.toLowerCase())!, words);
}
