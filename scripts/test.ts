import { existsSync, readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import { parseArgs } from "node:util";
import { isExclusive, longestFirst } from "./longest-tests.ts";
import { SharedFiles } from "./shared-files.ts";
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
    /** The timeout per file. It is many times what the slowest file needs, so only a hang reaches it. */
    "timeout-ms": { type: "string", default: "1200000" },
  },
});

// Tests trust only the certificates that they create, and loading others adds 0.2 s to the start of each process.
delete process.env.NODE_EXTRA_CA_CERTS;

if (options.long) process.env.KVORUM_TESTS_LONG = "1";

const folder = resolve(options.in);
const files = testFiles(folder).filter(isWanted);
const shared = new SharedFiles(nameOf);
const report = new TestReport(
  (path) => shared.nameOf(path) ?? nameOf(path),
  process.env.KVORUM_TESTS_REQUIRE_ALL === "1",
);

if (files.length === 0) console.log(`no test file matches: ${words.join(" ") || folder}`);
else {
  const exclusive = files.filter((file) => isExclusive(nameOf(file)));
  await runAll(exclusive, 1);
  // Run one more file than there are CPUs, since tests also wait for elections, timeouts and disks.
  await runAll(
    files.filter((file) => !exclusive.includes(file)),
    availableParallelism() + 1,
  );
}
shared[Symbol.dispose]();
const exitCode = report.finish(files);
// Exit explicitly, because a child process left by a hanging test may still hold its file's pipes open.
process.exit(exitCode);

async function runAll(list: readonly string[], concurrency: number): Promise<void> {
  if (list.length === 0) return;
  const timeout = Number(options["timeout-ms"]);
  const entries = shared.join(longestFirst(list, nameOf));
  const stream = run({ files: entries, concurrency, timeout });
  /** Wraps a listener so that it receives events as if each file had its own process. */
  const translated =
    <E extends TestLocation>(listener: (event: E) => void) =>
    (event: TestLocation): void => {
      const alone = shared.alone(event);
      if (alone !== undefined) listener(alone as E);
    };
  stream.on(
    "test:start",
    translated((event) => report.started(event)),
  );
  stream.on(
    "test:enqueue",
    translated((event) => report.enqueued(event)),
  );
  stream.on(
    "test:complete",
    translated((event) => report.completed(event)),
  );
  stream.on(
    "test:pass",
    translated<Outcome>((event) => report.outcome(event)),
  );
  stream.on(
    "test:fail",
    translated<Outcome>((event) => report.outcome(event)),
  );
  stream.on("test:diagnostic", ({ message }) => report.diagnosed(message));
  stream.on("test:stdout", ({ file, message }) => report.printed(file, message));
  stream.on("test:stderr", ({ file, message }) => report.printed(file, message));
  await new Promise((done) => stream.on("end", done).resume());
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
