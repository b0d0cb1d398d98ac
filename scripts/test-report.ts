import { withSourceLocations } from "./source-locations.ts";
import type { TestMessage } from "./test-reporter.ts";

/** Starts the skip reason of a test that lacks an OS privilege. Even KVORUM_TESTS_REQUIRE_ALL=1 allows that skip. */
export const missingPrivilegePrefix = "nobody may";

/** A file that takes longer than this is reported with its duration. */
const shownFromMs = 5_000;
/** How many characters of a file's output are kept to be shown if it fails. */
const outputCharactersMax = 8_192;

/** Counts and prints the results of one test file. A file that crashes, hangs or runs no test counts as a failure. */
export class FileReport {
  passed = 0;
  skipped = 0;
  /** The titles of the failed tests. */
  readonly failures: string[] = [];
  readonly #name: string;
  /** The titles of the tests that have started and not ended. */
  readonly #running = new Set<string>();
  #startMs: number | undefined;
  #output = "";

  constructor(name: string) {
    this.#name = name;
  }

  printed(text: string): void {
    this.#output = (this.#output + text).slice(-outputCharactersMax);
  }

  receive(message: TestMessage): void {
    const title = [this.#name, ...message.path].join(" › ");
    this.#startMs ??= performance.now();
    if (message.type === "running") this.#running.add(title);
    else this.#running.delete(title);
    if (message.type === "passed") this.passed++;
    else if (message.type === "skipped") this.#skip(title, message.reason);
    // The failed tests of a suite have been reported already.
    else if (message.type === "failed" && !/^\d+ subtests? failed$/.test(message.reason))
      this.#fail(title, message.reason);
  }

  /** Prints the file's result. `error` says why its process ended abnormally. */
  end(error?: string): void {
    const unfinished = [...this.#running].at(-1);
    const tookMs = performance.now() - (this.#startMs ?? 0);
    if (unfinished !== undefined) this.#fail(unfinished, error ?? "the process exited during this test");
    else if (error !== undefined) this.#fail(this.#name, error);
    else if (this.passed + this.skipped + this.failures.length === 0) this.#fail(this.#name, "no test ran");
    else if (this.passed > 0 && this.failures.length === 0)
      console.log(
        `ok ${this.#name} (${this.passed}${tookMs < shownFromMs ? "" : `, ${Math.round(tookMs / 1_000)} s`})`,
      );
  }

  #skip(title: string, reason: string): void {
    if (process.env.KVORUM_TESTS_REQUIRE_ALL === "1" && !reason.startsWith(`${missingPrivilegePrefix} `))
      this.#fail(title, `skipped (${reason}), but KVORUM_TESTS_REQUIRE_ALL=1 requires every test`);
    else {
      this.skipped++;
      console.log(`SKIPPED ${title}: ${reason}`);
    }
  }

  #fail(title: string, reason: string): void {
    this.failures.push(title);
    console.log(`\nFAILED ${title}\n${quote(reason, "    ")}`);
    if (this.#output !== "") console.log(`  it printed:\n${quote(this.#output, "  | ")}`);
    this.#output = "";
  }
}

/** Prints the first failure of each file again, and then the totals. Returns the exit code of the run. */
export function summarize(reports: readonly FileReport[]): number {
  const passed = reports.reduce((sum, report) => sum + report.passed, 0);
  const skipped = reports.reduce((sum, report) => sum + report.skipped, 0);
  const failed = reports.flatMap((report) => report.failures).length;
  console.log();
  for (const { failures } of reports) if (failures.length > 0) console.log(`failed: ${failures[0]}`);
  console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`);
  return failed > 0 || passed === 0 ? 1 : 0;
}

function quote(text: string, margin: string): string {
  return withSourceLocations(text.trimEnd()).replace(/^/gm, margin);
}
