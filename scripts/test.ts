import { existsSync, readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import type { TestEvent } from "node:test/reporters";
import { parseArgs } from "node:util";
import { ProcessTree } from "./process-tree.ts";
import { SharedFiles } from "./shared-files.ts";
import { TestDurations } from "./test-durations.ts";
import { planTests, runWithinCores, type TestJob } from "./test-plan.ts";
import { type Outcome, type TestLocation, TestReport } from "./test-report.ts";

/**
 * Runs the built tests. The quick run excludes files whose names end in `.slow.test.ts`.
 *
 *     npm test                    the quick files
 *     npm run test:slow           the slow files
 *     npm run test:all            all files
 *     npm run test:long           all files, with more seeds and rounds in the randomized tests
 *     npm test -- keyspace        every file whose path contains the word, slow or not
 *
 * Node.js 20 does not expand globs after `--test`, so this script lists the files itself.
 */
const root = join(import.meta.dirname, "../..");

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    slow: { type: "boolean", default: false },
    all: { type: "boolean", default: false },
    long: { type: "boolean", default: false },
    /** The folder of the built tests. The tests of this runner override it. */
    in: { type: "string", default: join(root, "dist") },
    /** The table of recorded durations. The tests of this runner override it. */
    durations: { type: "string", default: join(root, "scripts/test-durations.json") },
    /** Writes the duration and CPU usage of each file to that table. */
    record: { type: "boolean", default: false },
    /** Runs only the important files and a share of the others, which together take this long on two cores. */
    "budget-seconds": { type: "string" },
    /** Selects that share, modulo the number of shares. */
    share: { type: "string", default: "0" },
    /** Prints the selected files instead of running them. */
    list: { type: "boolean", default: false },
    /** How long a file may run without finishing a test. By default, this depends on its recorded duration. */
    "timeout-ms": { type: "string" },
  },
});

for (const name of ["budget-seconds", "share", "timeout-ms"] as const)
  if (!/^\d+$/.test(options[name] ?? "0")) refuse(`--${name} must be a non-negative integer`);
if (options.record && (options.long || process.platform !== "linux"))
  refuse("--record reads /proc and measures the usual test sizes: use it on Linux, without --long");

// Tests trust only the certificates that they create, and loading others adds 0.2 s to the start of each process.
delete process.env.NODE_EXTRA_CA_CERTS;

if (options.long) process.env.KVORUM_TESTS_LONG = "1";

const folder = resolve(options.in);
const allFiles = testFiles(folder);
const durations = new TestDurations(options.durations, allFiles.map(nameOf));
const shared = new SharedFiles(nameOf);
process.on("exit", () => shared[Symbol.dispose]());
const report = new TestReport(
  (path) => shared.nameOf(path) ?? nameOf(path),
  process.env.KVORUM_TESTS_REQUIRE_ALL === "1",
);

interface Job extends TestJob {
  /** The file that node:test runs. */
  readonly path: string;
}

/** For each running job, a function that kills it and reports it as failed. */
const cancellations = new Set<(reason: string) => void>();
for (const signal of ["SIGINT", "SIGTERM"])
  process.on(signal, () => {
    for (const cancel of cancellations) cancel(`interrupted by ${signal}`);
    report.finish([]);
    process.exit(1);
  });
// Each concurrent call of `run` adds listeners.
process.setMaxListeners(0);

const jobs = withinBudget(shared.join(allFiles.filter(isWanted)).map(jobOf));
const files = jobs.flatMap(({ path }) => shared.filesOf(path));
if (options.list) console.log(files.map(nameOf).join("\n"));
else {
  if (files.length === 0) console.log(`no test file matches: ${words.join(" ") || folder}`);
  await runWithinCores(jobs, availableParallelism(), runJob);
  // Exit explicitly, because a child process left by a hanging test may still hold its file's pipes open.
  process.exit(report.finish(files));
}

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function jobOf(path: string): Job {
  const name = shared.nameOf(path) ?? nameOf(path);
  return { path, name, isRecorded: durations.has(name), ...durations.of(name) };
}

function withinBudget(all: readonly Job[]): readonly Job[] {
  if (options["budget-seconds"] === undefined) return all;
  const { fixed, shares, displaced, tooLong } = planTests(all, Number(options["budget-seconds"]));
  const share = Number(options.share) % shares.length;
  const selected = [...fixed, ...shares[share]!];
  for (const { name } of displaced) console.log(`no time in every run for the important or new ${name}`);
  for (const { name } of tooLong) console.log(`no time in any share for ${name}`);
  console.log(
    `selected ${fixed.length} important or new files and ${shares[share]!.length} of share ${share} ` +
      `(0 to ${shares.length - 1}); ${all.length - selected.length} files are left to .ci/run --full`,
  );
  return selected;
}

function timeoutMsOf(job: Job): number {
  if (options["timeout-ms"] !== undefined) return Number(options["timeout-ms"]);
  if (options.long) return 1_200_000;
  // The helpers' own timeouts, of up to two minutes, have better messages and must expire first.
  const usual = 150_000 + 2_000 * job.seconds;
  // While the table is being recorded, its durations may be far too short.
  return options.record ? Math.max(usual, 600_000) : usual;
}

/** Runs a job in a process of its own. It is reported when it ends, so that reports are not interleaved. */
function runJob(job: Job): Promise<void> {
  return new Promise((done) => {
    const startMs = performance.now();
    const events: TestEvent[] = [];
    const tree = new ProcessTree(job.path);
    const abort = new AbortController();
    const timeoutMs = timeoutMsOf(job);
    const timer = setTimeout(() => cancel(`timed out after ${timeoutMs}ms`), timeoutMs);
    const sampler = options.record ? setInterval(() => tree.sample(), 100) : undefined;
    const finish = (failure?: string): void => {
      cancellations.delete(cancel);
      clearTimeout(timer);
      clearInterval(sampler);
      for (const event of events) reportEvent(event);
      if (failure !== undefined) report.cancelled(job.path, shared.filesOf(job.path), failure);
      report.endFile();
      done();
    };
    const cancel = (reason: string): void => {
      finish(reason);
      tree.kill();
      abort.abort();
    };
    cancellations.add(cancel);
    const stream = run({ files: [job.path], signal: abort.signal });
    stream.on("data", (event: TestEvent) => {
      events.push(event);
      if (event.type === "test:complete" && !abort.signal.aborted) timer.refresh();
    });
    stream.on("end", () => {
      if (abort.signal.aborted) return;
      finish();
      // Words may have selected only some files of a shared process.
      if (!options.record || (words.length > 0 && shared.nameOf(job.path) !== undefined)) return;
      const seconds = (performance.now() - startMs) / 1_000;
      const hasFailed = events.some(({ type }) => type === "test:fail");
      durations.record(job.name, { seconds, cores: tree.cpuSeconds / seconds }, hasFailed);
    });
  });
}

function reportEvent({ type, data }: TestEvent): void {
  if (type === "test:diagnostic") report.diagnosed(data.message);
  else if (type === "test:stdout" || type === "test:stderr") report.printed(data.file, data.message);
  else if (data !== undefined && "name" in data) {
    const event = shared.alone(data as TestLocation);
    if (event === undefined) return;
    if (type === "test:enqueue") report.enqueued(event);
    else if (type === "test:start") report.started(event);
    else if (type === "test:complete") report.completed(event);
    else if (type === "test:pass" || type === "test:fail") report.outcome(event as Outcome);
  }
}

function testFiles(dist: string): string[] {
  return ["src", "test", "bench", "sim"]
    .map((part) => join(dist, part))
    .filter((part) => existsSync(part))
    .flatMap((part) =>
      readdirSync(part, { recursive: true, encoding: "utf8" }).map((name) => join(part, name)),
    )
    .filter((path) => path.endsWith(".test.js"))
    .sort();
}

function isWanted(path: string): boolean {
  const isSlow = path.endsWith(".slow.test.js");
  if (options.slow && !isSlow) return false;
  if (words.length === 0) return options.all || options.slow === isSlow;
  return words.some((word) => nameOf(path).includes(word));
}

/**
 * Returns a display name such as "src/base/ring.test.ts" for a built file, or for its source if a source map
 * pointed there.
 */
function nameOf(path: string): string {
  const built = relative(folder, path);
  return (built.startsWith("..") ? relative(root, path) : built).replace(/\.js$/, ".ts");
}
