import { Command, CommanderError, InvalidArgumentError } from "commander";
import { KvorumError } from "../src/base/errors.ts";
import { checkFile } from "./history/check.ts";
import { simLimits } from "./limits.ts";
import { type MutantsOptions, runMutants } from "./mutants/report.ts";
import { runSeeds, type SeedsOptions } from "./run/seeds.ts";
import { stepFaultNames } from "./shards/control/faults.ts";
import { aimedFaultNames } from "./shards/faults.ts";
import { type StormFault, stormFaults } from "./world/knobs.ts";

/** The entry point of `npm run sim`. The help text documents these exit codes. */
const exitCodes = { done: 0, found: 1, wrongUsage: 2 } as const;

const program = new Command("npm run sim --")
  .description("Simulates whole clusters under faults and checks what their clients observed")
  .exitOverride()
  .addHelpText("after", "\nExit codes: 0 no violation, 1 violation found, 2 usage error.");

const whole = (word: string): number => {
  const value = Number(word);
  if (!Number.isSafeInteger(value) || value < 0) throw new InvalidArgumentError("a whole number is expected");
  return value;
};

program
  .option(
    "--seed <number>",
    "the first seed; defaults to 1, or with --mutants to the recorded schedule",
    whole,
  )
  .option("--seeds <number>", "the number of seeds to run; defaults to one unless --minutes is given", whole)
  .option("--minutes <number>", "run seeds for this many minutes", Number)
  .option("--threads <number>", "the number of seeds to run in parallel", whole, 2)
  .option("--patience <seconds>", "the timeout after which a seed fails as stuck", Number)
  .option("--shrink", "minimize the first failure")
  .option("--mutants [names...]", "plant all or the named bugs, and report which checkers find them")
  .option("--scenario <name>", "with --mutants, use this scenario instead of the recorded one")
  .option("--record", "with --mutants, save the scenario and schedule of each catch")
  .option("--seconds <number>", "the simulated duration of faults for each seed", whole)
  .option(
    "--shards <number>",
    "split the cluster until it has this many shards, with faults at each step",
    whole,
  )
  .option(
    "--aims <list>",
    'with --shards or --operations, only these faults, such as "crash at freeze,pause at adopt"',
    aimsOf,
  )
  .option(
    "--stalls <number>",
    "check readiness and timeouts under this many long faults; 10 has all kinds",
    whole,
  )
  .option("--commands <number>", "check the replies to this many pipelines of all commands per client", whole)
  .option("--failovers <number>", "check forwarded commands under this many faults; 6 has all kinds", whole)
  .option(
    "--operations <number>",
    "let the real controller and supervisors execute this many operations; 6 has all kinds",
    whole,
  )
  .option("--voters <number>", "override the number that the seed draws", whole)
  .option("--learners <number>", "override the number that the seed draws", whole)
  .option("--clients <number>", "override the number that the seed draws", whole)
  .option(
    "--programs <number>",
    "programs that hold locks, own keys with leases and follow changes; 5 has all kinds",
    whole,
  )
  .option(
    "--applications <number>",
    "programs that wait for elements, share a stream and run scripts; 5 has all kinds",
    whole,
  )
  .option("--faults <list>", "only these kinds of faults, separated by commas, or none")
  .option("--calm", "no network faults except partitions and slow links")
  .action(async (options: SeedOptions) => {
    if (options.mutants === undefined && (options.record || options.scenario !== undefined))
      throw new KvorumError("ERR", "--record and --scenario require --mutants");
    const isFine =
      options.mutants === undefined ? runSeeds(seedsOf(options)) : runMutants(mutantsOf(options));
    if (!(await isFine)) process.exitCode = exitCodes.found;
  });

program
  .command("check")
  .description("check a history of client operations, one per line (see sim/history/README.md)")
  .argument("<file>", "FILE.jsonl")
  .action(async (file: string) => {
    if (!(await checkFile(file, console.log))) process.exitCode = exitCodes.found;
  });

try {
  if (process.argv.length === 2) program.outputHelp();
  else await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError)
    process.exitCode = error.exitCode === 0 ? exitCodes.done : exitCodes.wrongUsage;
  else if (isUserError(error)) fail(error);
  else throw error;
}

interface SeedOptions {
  readonly seed?: number;
  readonly seeds?: number;
  readonly minutes?: number;
  readonly threads: number;
  readonly patience?: number;
  readonly shrink?: true;
  readonly mutants?: true | readonly string[];
  readonly scenario?: string;
  readonly record?: true;
  readonly seconds?: number;
  readonly shards?: number;
  readonly stalls?: number;
  readonly failovers?: number;
  readonly commands?: number;
  readonly operations?: number;
  readonly aims?: readonly string[];
  readonly voters?: number;
  readonly learners?: number;
  readonly clients?: number;
  readonly programs?: number;
  readonly applications?: number;
  readonly faults?: string;
  readonly calm?: true;
}

function seedsOf({ seed, seeds, minutes, threads, patience, ...options }: SeedOptions): SeedsOptions {
  const { shrink, faults, calm, seconds, shards, aims, voters, learners, clients, programs, applications } =
    options;
  return {
    first: seed ?? 1,
    count: seeds ?? (minutes === undefined ? 1 : Number.POSITIVE_INFINITY),
    minutes: minutes ?? Number.POSITIVE_INFINITY,
    threads: Math.max(1, threads),
    timeoutMs: patience === undefined ? simLimits.seedMsMax : patience * 1000,
    shrinks: shrink === true,
    run: {
      ...(seconds !== undefined && { seconds }),
      ...(shards !== undefined && { shards }),
      ...(options.failovers !== undefined && { failovers: options.failovers }),
      ...(options.commands !== undefined && { commands: options.commands }),
      ...(options.stalls !== undefined && { stalls: options.stalls }),
      ...(options.operations !== undefined && { operations: options.operations }),
      ...(aims !== undefined && { aims }),
      ...(voters !== undefined && { voters }),
      ...(learners !== undefined && { learners }),
      ...(clients !== undefined && { clients }),
      ...(programs !== undefined && { programs }),
      ...(applications !== undefined && { applications }),
      ...(faults !== undefined && { faults: faultsOf(faults) }),
      ...(calm && { isCalm: true }),
    },
    print: console.log,
  };
}

function mutantsOf(options: SeedOptions): MutantsOptions {
  const { mutants, scenario, seed: first, seeds: count = simLimits.mutantSeedsMax, record } = options;
  const names = Array.isArray(mutants) ? mutants : [];
  return { ...seedsOf(options), names, scenario, first, count, records: record === true };
}

function aimsOf(list: string): string[] {
  const aims = list.split(",").map((aim) => aim.trim());
  const known = [...aimedFaultNames, ...stepFaultNames];
  if (aims.every((aim) => known.includes(aim))) return aims;
  throw new InvalidArgumentError(`known are ${known.join(", ")}`);
}

function faultsOf(list: string): StormFault[] {
  if (list === "none") return [];
  return list.split(",").map((word) => {
    const fault = stormFaults.find((known) => known === word.trim());
    if (fault === undefined)
      throw new KvorumError("ERR", `${word} is no kind of fault; known are ${stormFaults.join(", ")}`);
    return fault;
  });
}

/** Whether an error is an expected user error, such as a missing file or an invalid history. */
function isUserError(error: unknown): error is Error {
  return error instanceof KvorumError || (error instanceof Error && "syscall" in error);
}

function fail({ message }: Error): void {
  console.error(`sim: ${message}`);
  process.exitCode = exitCodes.wrongUsage;
}
