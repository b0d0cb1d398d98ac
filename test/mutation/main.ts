// Plants random one-line bugs in changed code, and reports which of them the tests catch. See test/README.md.
import { availableParallelism, loadavg } from "node:os";
import { join } from "node:path";
import { Command, InvalidArgumentError } from "commander";
import { TestDurations, type Usage } from "../../scripts/test-durations.ts";
import { longestFirst, runWithinCores } from "../../scripts/test-scheduler.ts";
import { fixedLists, isSlow, listOf, processOf, testNames } from "../lists.ts";
import { BuildCopy } from "./build-copy.ts";
import { drawMutants, type Mutant } from "./draw.ts";
import { Search } from "./search.ts";
import { type Failure, runTrial } from "./trial.ts";

interface Options {
  readonly since: string;
  readonly count: number;
  readonly seed: string;
  readonly minutes: number;
  readonly tests?: readonly string[];
  readonly timeoutMs?: number;
  readonly list?: boolean;
}

/** A process of the test runner, with its files. */
interface Job extends Usage {
  readonly files: readonly string[];
  readonly isQuick: boolean;
}

const root = join(import.meta.dirname, "../../..");
const command = new Command("npm run mutation --")
  .argument(
    "[filter...]",
    "draw only mutants that have one of these IDs, or one of these words in their path",
  )
  .requiredOption("--since <revision>", "draw from the lines of src that have changed since this commit")
  .option("--count <number>", "how many mutants to draw", parsePositive, 20)
  .option("--seed <text>", "selects the sample", "1")
  .option(
    "--minutes <number>",
    "stop after this time, and list the test files that did not run",
    parsePositive,
    9,
  )
  .option(
    "--tests <word...>",
    "run the test files that have one of these words in their path, not the fixed list",
  )
  .option("--timeout-ms <number>", "how long a process may run without finishing a test", parsePositive)
  .option("--list", "print the mutants instead of testing them")
  .parse();
const options = command.opts<Options>();

const mutants = draw();
if (options.list) console.log(mutants.map(({ id, description }) => `${id} ${description}`).join("\n"));
else await test(selectJobs());

function parsePositive(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError("Expected a positive number.");
}

function draw(): Mutant[] {
  const { args: filters } = command;
  let all: Mutant[];
  try {
    all = drawMutants(root, options.since, options.seed);
  } catch (error) {
    command.error(`error: ${(error as Error).message}`);
    throw error;
  }
  const matches = ({ id, file }: Mutant, filter: string): boolean => id === filter || file.includes(filter);
  const unused = filters.find((filter) => !all.some((mutant) => matches(mutant, filter)));
  if (unused !== undefined) command.error(`error: no mutant since ${options.since} matches "${unused}"`);
  const selected = all.filter(
    (mutant) => filters.length === 0 || filters.some((one) => matches(mutant, one)),
  );
  const drawn = selected.filter(({ id }, i) => i < options.count || filters.includes(id));
  console.log(`drew ${drawn.length} of ${selected.length} mutants`);
  return drawn;
}

/** Returns the shared processes, and then the slow files from the cheapest, so that the time limit omits few files. */
function selectJobs(): Job[] {
  const all = testNames(join(root, "dist"));
  const durations = new TestDurations(join(root, "scripts/test-durations.json"), all.map(processOf));
  const selected = all.filter(
    (name) => options.tests?.some((word) => name.includes(word)) ?? fixedLists.includes(listOf(name)!),
  );
  if (selected.length === 0) command.error(`error: no test file matches: ${options.tests!.join(" ")}`);
  const jobs = [...new Set(selected.map(processOf))].map((name): Job => {
    const files = selected.filter((file) => processOf(file) === name);
    return { ...durations.of(name), files, isQuick: !isSlow(files[0]!) };
  });
  const slow = jobs
    .filter(({ isQuick }) => !isQuick)
    .sort((a, b) => a.seconds * a.cores - b.seconds * b.cores);
  return [...jobs.filter(({ isQuick }) => isQuick).sort(longestFirst), ...slow];
}

async function test(jobs: readonly Job[]): Promise<void> {
  const stop = new AbortController();
  setTimeout(() => stop.abort(), options.minutes * 60_000 - performance.now()).unref();
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stop.abort());
  using copy = new BuildCopy();
  copy.build(root, mutants);
  const descriptions = new Map(mutants.map(({ id, description }) => [id, `${id} ${description}`]));
  const titleOf = ({ file, test }: Failure): string => [file, ...test].join(" › ");
  const counts = { caught: 0, timeout: 0 };
  const search = new Search([...descriptions.keys()], {
    run: (trial) => runTrial(copy.path, { ...trial, timeoutMs: trial.timeoutMs * slowdown() }, stop.signal),
    onCaught(id, failure) {
      const verdict = failure.isTimeout ? "timeout" : "caught";
      counts[verdict]++;
      console.log(`${verdict} ${descriptions.get(id)}\n  in ${titleOf(failure)}`);
    },
    onSkipped: (reason) => console.log(`skipped in ${reason}`),
    onUnusable: (failure) => console.log(`ignored, because it fails without a mutant: ${titleOf(failure)}`),
  });
  await runWithinCores(jobs, availableParallelism(), async ({ files, seconds, isQuick }) => {
    try {
      await search.test(files, options.timeoutMs ?? 20_000 + (isQuick ? 0 : 2_000 * seconds));
    } catch (error) {
      if (!stop.signal.aborted) throw error;
    }
  });

  const omitted = jobs.flatMap(({ files }) => files).filter((file) => !search.finishedFiles.has(file));
  const isIncomplete = search.survivors.size > 0 && omitted.length > 0;
  const survived = isIncomplete ? "survived so far" : "survived";
  for (const [id, files] of search.survivors)
    console.log(`${survived} ${descriptions.get(id)}\n  executed by ${abbreviate([...files]) || "no test"}`);
  if (isIncomplete) console.log(`stopped before ${abbreviate(omitted)}\n  Raise --minutes to run these too.`);
  console.log(
    `${counts.caught} caught, ${search.survivors.size} ${survived}, ` +
      `${counts.timeout} timed out, in ${Math.round(performance.now() / 1_000)} s`,
  );
}

/** Returns how many times longer a test takes now than on an idle machine. */
function slowdown(): number {
  return Math.max(1, loadavg()[0]! / availableParallelism());
}

function abbreviate(files: readonly string[]): string {
  const shown = 8;
  return (
    files.slice(0, shown).join(", ") + (files.length > shown ? ` and ${files.length - shown} more files` : "")
  );
}
