import { resolve } from "node:path";
import { inspect } from "node:util";
import { withSourceLocations } from "./source-locations.ts";

/** What node:test reports about one test, suite or file. */
export interface Outcome {
  readonly name: string;
  readonly nesting: number;
  readonly file?: string;
  readonly skip?: string | boolean;
  readonly details: {
    readonly duration_ms: number;
    readonly type?: "suite";
    readonly error?: Error;
  };
}

export type TestLocation = Pick<Outcome, "name" | "nesting" | "file">;

/** The fields of a failed file's error in addition to its message. */
interface FailureDetails {
  readonly failureType?: string;
  readonly exitCode?: number | null;
  readonly signal?: string | null;
}

/**
 * A test whose skip reason starts with this prefix lacks an OS privilege and may be skipped in any run: see
 * test/support/programs.ts.
 */
export const missingPrivilegePrefix = "nobody may";

/**
 * A file whose tests take longer than this is reported with its duration, as a hint to rename it to
 * `*.slow.test.ts`.
 */
const shownFromMs = 5_000;

/** How many characters of a file's output are kept to be shown if it fails. */
const outputCharactersMax = 8_192;

interface FileState {
  readonly name: string;
  passed: number;
  failed: number;
  skipped: number;
  /** The total duration of the file's tests. */
  tookMs: number;
  /** The tail of the file's output that has not been shown yet. */
  output: string;
  /** Tests that have not completed, by nesting and name. */
  readonly unfinished: Set<string>;
}

/**
 * Counts the results of a node:test run and prints a report: one line per file, every failure with its file,
 * name and error, and every skipped test with its reason. Only tests are counted, not suites. A file that
 * crashes, hangs or runs no test counts as one failure.
 */
export class TestReport {
  /** Returns the display name of a built file or of its source. node:test uses both paths. */
  readonly #nameOf: (path: string) => string;
  /** Whether a skipped test counts as a failure, unless it was skipped for lack of an OS privilege. */
  readonly #requireAll: boolean;
  readonly #files: Map<string, FileState> = new Map();
  /** The file being reported. The results of different files are never interleaved. */
  #current: FileState | undefined;
  /** Names of the test being reported and of its enclosing suites. */
  #path: string[] = [];
  #passed = 0;
  #failed = 0;
  #skipped = 0;

  constructor(nameOf: (path: string) => string, requireAll: boolean) {
    this.#nameOf = nameOf;
    this.#requireAll = requireAll;
  }

  /** Records that a test was queued in its file. This event arrives long before the test is reported. */
  enqueued(place: TestLocation): void {
    const state = this.#state(place.file);
    if (!this.#isFile(place, state)) state.unfinished.add(`${place.nesting} ${place.name}`);
  }

  completed(place: TestLocation): void {
    this.#state(place.file).unfinished.delete(`${place.nesting} ${place.name}`);
  }

  /**
   * Records the start of a test. Events arrive in order, so all events until the next start at this nesting
   * level belong to it.
   */
  started(place: TestLocation): void {
    this.#path.length = place.nesting;
    this.#path.push(place.name);
  }

  /**
   * Handles a diagnostic of the runner. Errors raised after their test ended are kept; totals are ignored,
   * since this class counts its own.
   */
  diagnosed(message: string): void {
    const isSum = /^[a-z_]+ [\d.]+$/.test(message);
    if (!isSum && this.#current !== undefined) keepOutput(this.#current, `${message}\n`);
  }

  printed(file: string, text: string): void {
    keepOutput(this.#state(file), text);
  }

  outcome(outcome: Outcome): void {
    const state = this.#state(outcome.file);
    const error = outcome.details.error;
    this.#enter(state);
    if (this.#isFile(outcome, state)) {
      if (error !== undefined) this.#fail(state, [], whyFileFailed(error));
      return;
    }
    if (outcome.nesting === 0) state.tookMs += outcome.details.duration_ms;
    const path = [...this.#path.slice(0, outcome.nesting), outcome.name];
    if (error !== undefined) this.#failTest(state, path, error);
    else if (outcome.skip !== undefined) this.#skip(state, path, outcome.skip);
    else if (outcome.details.type !== "suite") {
      state.passed++;
      this.#passed++;
    }
  }

  /** Prints the result line of the file whose events came last. */
  endFile(): void {
    this.#enter(undefined);
  }

  /** Reports that the runner has killed the process of these files, and the tests that had not finished. */
  cancelled(path: string, files: readonly string[], reason: string): void {
    const state = this.#state(files.find((file) => this.#state(file).unfinished.size > 0) ?? path);
    this.#fail(state, [], `${reason}; ${whatHangs(state)}`);
  }

  /** Prints the end of the report. Returns the exit code of the run. */
  finish(files: readonly string[]): number {
    for (const file of files) {
      const state = this.#state(file);
      if (state.failed > 0) continue;
      if (state.passed + state.skipped === 0) this.#fail(state, [], "no test ran in it");
      else if (state.unfinished.size > 0) this.#fail(state, [], `it left early; ${whatHangs(state)}`);
    }
    const skipped = this.#skipped > 0 ? `, ${this.#skipped} skipped` : "";
    console.log(`\n${this.#passed} passed, ${this.#failed} failed${skipped}`);
    return this.#failed > 0 || this.#passed === 0 ? 1 : 0;
  }

  /** Switches to the file `next` and prints the result line of the previous file. */
  #enter(next: FileState | undefined): void {
    const last = this.#current;
    if (next === last) return;
    if (last !== undefined && last.passed > 0 && last.failed === 0) {
      const time = last.tookMs < shownFromMs ? "" : `, ${Math.round(last.tookMs / 1_000)} s`;
      console.log(`ok ${last.name} (${last.passed}${time})`);
    }
    this.#current = next;
  }

  /** Reports a failed test, unless it failed only because of its subtests, which are reported themselves. */
  #failTest(state: FileState, path: readonly string[], error: Error & FailureDetails): void {
    if (error.failureType !== "subtestsFailed") this.#fail(state, path, describe(error));
  }

  #skip(state: FileState, path: readonly string[], skip: string | boolean): void {
    const reason = typeof skip === "string" && skip !== "" ? skip : "no reason given";
    if (this.#requireAll && !reason.startsWith(`${missingPrivilegePrefix} `)) {
      this.#fail(state, path, `skipped (${reason}), but KVORUM_TESTS_REQUIRE_ALL=1 asks for every test`);
      return;
    }
    state.skipped++;
    this.#skipped++;
    console.log(`SKIPPED ${title(state, path)}: ${reason}`);
  }

  #fail(state: FileState, path: readonly string[], reason: string): void {
    state.failed++;
    this.#failed++;
    console.log(`\nFAILED ${title(state, path)}\n${indent(withSourceLocations(reason), "    ")}`);
    if (state.output !== "")
      console.log(`  it printed:\n${indent(withSourceLocations(state.output.trimEnd()), "  | ")}`);
    state.output = "";
  }

  /**
   * Whether an event is about a whole file, which node:test reports as a test named after the file's path.
   */
  #isFile({ name, nesting }: TestLocation, state: FileState): boolean {
    return nesting === 0 && name.endsWith(".test.js") && this.#nameOf(resolve(name)) === state.name;
  }

  #state(file: string | undefined): FileState {
    const name = this.#nameOf(file ?? "");
    let state = this.#files.get(name);
    if (state === undefined) {
      state = { name, passed: 0, failed: 0, skipped: 0, tookMs: 0, output: "", unfinished: new Set() };
      this.#files.set(name, state);
    }
    return state;
  }
}

function keepOutput(state: FileState, text: string): void {
  state.output = (state.output + text).slice(-outputCharactersMax);
}

function title(state: FileState, path: readonly string[]): string {
  return [state.name, ...path].join(" › ");
}

function whyFileFailed(error: Error & FailureDetails): string {
  const { exitCode, signal } = error;
  if (signal) return `ended by ${signal}`;
  // A file that shares a process has no exit code, so report the error itself.
  if (exitCode === undefined) return describe(error);
  return `ended with exit code ${exitCode ?? "unknown"} through an error outside its tests`;
}

function whatHangs({ unfinished, passed }: FileState): string {
  const names = [...unfinished].map((key) => key.slice(key.indexOf(" ") + 1));
  if (names.length > 0) return `not finished: ${names.join(" · ")}`;
  return passed > 0 ? "its tests are done, but something in it is still open" : "no test was reported";
}

function describe(error: Error): string {
  const cause = error.cause ?? error;
  if (typeof cause === "string") return cause;
  const text = cause instanceof Error ? (cause.stack ?? String(cause)) : inspect(cause);
  return text
    .split("\n")
    .filter((line) => !/^\s+at (?:.*\()?node:/.test(line))
    .join("\n")
    .trimEnd();
}

function indent(text: string, margin: string): string {
  return text.replace(/^/gm, margin);
}
