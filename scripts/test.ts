import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { exclusiveFiles, isSlow, listNames, listOf, processOf, testNames } from "../test/lists.ts";
import { TestDurations } from "./test-durations.ts";
import { TestProcess } from "./test-process.ts";
import { FileReport, summarize } from "./test-report.ts";
import { longestFirst, runWithinCores } from "./test-scheduler.ts";

/** Runs the built tests: the quick ones by default, or all whose path contains one of the arguments. */
const root = join(import.meta.dirname, "../..");

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    /** Selects one list of test/lists.ts. */
    group: { type: "string" },
    slow: { type: "boolean", default: false },
    all: { type: "boolean", default: false },
    /** Gives the randomized tests more seeds and rounds, and the others their real sizes. */
    long: { type: "boolean", default: false },
    /** Prints the selected files instead of running them. */
    list: { type: "boolean", default: false },
    /** Writes the duration and CPU usage of each process to the table of durations. */
    record: { type: "boolean", default: false },
    /** How long a process may run without finishing a test. By default, this depends on its recorded duration. */
    "timeout-ms": { type: "string" },
    // The tests of this runner override these paths.
    in: { type: "string", default: join(root, "dist") },
    durations: { type: "string", default: join(root, "scripts/test-durations.json") },
  },
});

if (!/^\d+$/.test(options["timeout-ms"] ?? "0")) refuse("--timeout-ms must be a non-negative integer");
if (!listNames.includes(options.group ?? "quick"))
  refuse(`the group must be one of: ${listNames.join(", ")}`);
if (options.record && (options.long || process.platform !== "linux"))
  refuse("--record reads /proc and measures the usual test sizes: use it on Linux, without --long");

if (options.long) process.env.KVORUM_TESTS_LONG = "1";

const allNames = testNames(options.in);
const durations = new TestDurations(options.durations, allNames.map(processOf));
const files = allNames.filter(isSelected).map((name) => ({
  name,
  path: resolve(options.in, name.replace(/ts$/, "js")),
  report: new FileReport(name),
}));
const running = new Set<TestProcess>();
let isInterrupted = false;

if (options.list) console.log(files.map(({ name }) => name).join("\n"));
else {
  if (files.length === 0) console.log(`no test file matches: ${words.join(" ") || options.in}`);
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => {
      isInterrupted = true;
      for (const child of running) child.kill(`interrupted by ${signal}`);
    });
  const jobs = [...new Set(files.map(({ name }) => processOf(name)))].map((name) => {
    const { seconds, cores } = durations.of(name);
    return { name, seconds, cores: exclusiveFiles.includes(name) ? Number.POSITIVE_INFINITY : cores };
  });
  await runWithinCores(jobs.sort(longestFirst), availableParallelism(), ({ name }) => runProcess(name));
  // Exit explicitly, because an orphan of a killed test may still keep its pipes open.
  process.exit(summarize(files.map(({ report }) => report)));
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function isSelected(name: string): boolean {
  if (words.length > 0 && !words.some((word) => name.includes(word))) return false;
  if (options.group !== undefined) return listOf(name) === options.group;
  if (options.slow) return isSlow(name);
  return options.all || words.length > 0 || listOf(name) === "quick";
}

function timeoutMsOf(name: string): number {
  if (options["timeout-ms"] !== undefined) return Number(options["timeout-ms"]);
  // The timeouts for startup and for ordinary waits have better messages, and expire first.
  return options.long ? 1_200_000 : 150_000 + 5_000 * durations.of(name).seconds;
}

async function runProcess(name: string): Promise<void> {
  if (isInterrupted) return;
  const own = files.filter((file) => processOf(file.name) === name);
  const startMs = performance.now();
  const child = new TestProcess(own, { timeoutMs: timeoutMsOf(name) });
  const sampler = options.record ? setInterval(() => child.tree.sample(), 100) : undefined;
  running.add(child);
  await child.ended;
  running.delete(child);
  clearInterval(sampler);
  const seconds = (performance.now() - startMs) / 1_000;
  const isComplete = own.length === allNames.filter((file) => processOf(file) === name).length;
  if (options.record && isComplete && !child.hasFailed)
    durations.record(name, { seconds, cores: child.tree.cpuSeconds / seconds });
}
