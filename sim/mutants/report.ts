import { KvorumError } from "../../src/base/errors.ts";
import type { SeedsOptions } from "../run/seeds.ts";
import { type Catch, readCatches, recordCatch } from "./catches.ts";
import { describeOutcome, Hunter } from "./hunt.ts";
import { mutantsFoundBy } from "./index.ts";
import type { Mutant } from "./mutant.ts";
import { scenarios } from "./scenarios/index.ts";

export interface MutantsOptions
  extends Pick<SeedsOptions, "count" | "threads" | "timeoutMs" | "run" | "print"> {
  /** The names of the bugs to plant. Empty means all. */
  readonly names: readonly string[];
  /** The scenario and the first schedule, instead of the recorded ones. */
  readonly scenario: string | undefined;
  readonly first: number | undefined;
  /** Whether to save each catch as soon as it is found. */
  readonly records: boolean;
}

/**
 * Searches for planted bugs, and prints each outcome. If `run` has any option, it replaces the scenarios, and seeds
 * draw the other parameters as usual. Resolves to true if all bugs were caught.
 */
export async function runMutants(options: MutantsOptions): Promise<boolean> {
  const { count, threads, timeoutMs, run, records, print } = options;
  const isDrawn = Object.keys(run).length > 0;
  if (isDrawn && (records || options.scenario !== undefined))
    throw new KvorumError(
      "ERR",
      "--record and --scenario cannot be combined with options that change the run",
    );
  const mutants = named(options.names);
  const queue = mutants.map((mutant) => ({ ...mutant, ...startOf(mutant, options) })).values();
  const missed: string[] = [];
  await using hunter = new Hunter(mutants, threads, timeoutMs);
  const work = async (): Promise<void> => {
    for (const { name, bug, rule, scenario, schedule } of queue) {
      const outcome = await hunter.hunt(name, isDrawn ? run : scenarios[scenario]!, schedule, count);
      const isCaught = outcome.verdict === "caught";
      if (!isCaught) missed.push(name);
      else if (records) recordCatch(name, { scenario, schedule: outcome.schedule });
      print(`${isCaught ? "✓" : "✗"} ${name}: ${bug}\n    breaks: ${rule}\n    ${describeOutcome(outcome)}`);
    }
  };
  await Promise.all(Array.from({ length: threads }, work));
  print(`\n${mutants.length - missed.length} of ${mutants.length} planted bugs caught`);
  if (missed.length > 0) print(`not caught: ${missed.join(" ")}`);
  return missed.length === 0;
}

function named(names: readonly string[]): readonly Mutant[] {
  const mutants = mutantsFoundBy("simulator");
  if (names.length === 0) return mutants;
  return names.map((name) => {
    const mutant = mutants.find((one) => one.name === name);
    const known = mutants.map((one) => one.name).join(", ");
    if (mutant === undefined)
      throw new KvorumError("ERR", `unknown planted bug ${name}; choose from ${known}`);
    return mutant;
  });
}

/** Returns the run with which the search for a bug starts. */
function startOf({ name }: Mutant, options: MutantsOptions): Catch {
  const recorded = readCatches()[name];
  const scenario = options.scenario ?? recorded?.scenario ?? "";
  if (!Object.hasOwn(scenarios, scenario))
    throw new KvorumError("ERR", `${name} needs --scenario with one of ${Object.keys(scenarios).join(", ")}`);
  return { scenario, schedule: options.first ?? (scenario === recorded?.scenario ? recorded.schedule : 1) };
}
