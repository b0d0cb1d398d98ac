import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readProcFile } from "../../scripts/process-tree.ts";
import { type TestFile, TestProcess } from "../../scripts/test-process.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

export interface Trial {
  /** The test files that one process runs, such as "src/base/ring.test.ts". */
  readonly files: readonly string[];
  /** Selects one test, by the names of its suites and its own. */
  readonly test?: readonly string[];
  /** The IDs of the active mutants. */
  readonly active: readonly string[];
  /** The trial fails if no test starts or ends for this long. */
  readonly timeoutMs: number;
}

export interface Failure {
  readonly file: string;
  /** The names of the test's suites and its own. Empty if the file failed outside a test. */
  readonly test: readonly string[];
  readonly isTimeout: boolean;
}

export interface TrialResult {
  readonly failure: Failure | undefined;
  /** The active mutants that each file has executed, in order of first execution. */
  readonly executed: ReadonlyMap<string, readonly string[]>;
  /** The file and the reason of each skipped test. */
  readonly skipped: ReadonlySet<string>;
}

/** Runs tests of the built project in `root` until the first one fails. Rejects if `signal` aborts. */
export async function runTrial(root: string, trial: Trial, signal: AbortSignal): Promise<TrialResult> {
  signal.throwIfAborted();
  using folder = new TrialFolder();
  const log = join(folder.path, "mutants.log");
  writeFileSync(log, "");
  let failure: Failure | undefined;
  const skipped = new Set<string>();
  const files = trial.files.map((name) =>
    watchFile(root, name, skipped, (found) => {
      failure ??= found;
      child.kill("a test has failed");
    }),
  );
  const child = new TestProcess(files, {
    root,
    killsOrphans: true,
    timeoutMs: trial.timeoutMs,
    nodeFlags: [
      `--import=${join(root, "dist/test/mutation/switch.js")}`,
      ...(trial.test ?? []).map((name) => `--test-name-pattern=^${name.replace(/[^\w ]/g, ".")}$`),
    ],
    environment: { MUTANTS_ACTIVE: trial.active.join(" "), MUTANTS_LOG: log, TMPDIR: folder.path },
  });
  const abort = (): void => child.kill("aborted");
  signal.addEventListener("abort", abort);
  await child.ended;
  signal.removeEventListener("abort", abort);
  signal.throwIfAborted();
  return { failure, skipped, executed: parseLog(readFileSync(log, "utf8"), files) };
}

/** The temporary directory of a trial. A killed test neither removes its files nor unmounts its file systems. */
class TrialFolder extends TemporaryFolder {
  override [Symbol.dispose](): void {
    for (const line of readProcFile("self/mounts").split("\n")) {
      const [, mountPoint] = line.split(" ");
      if (mountPoint?.startsWith(`${this.path}/`)) execFileSync("umount", ["--lazy", mountPoint]);
    }
    super[Symbol.dispose]();
  }
}

function watchFile(
  root: string,
  file: string,
  skipped: Set<string>,
  onFailure: (failure: Failure) => void,
): TestFile {
  let running: readonly string[] = [];
  return {
    name: file,
    path: join(root, "dist", file.replace(/ts$/, "js")),
    report: {
      failures: [],
      printed() {},
      receive(message) {
        const { type, path } = message;
        if (message.type === "skipped") skipped.add(`${file}: ${message.reason}`);
        running = type === "running" ? path : path.slice(0, -1);
        if (type === "failed") onFailure({ file, test: path, isTimeout: false });
      },
      end(error) {
        if (error === undefined && running.length === 0) return;
        onFailure({ file, test: running, isTimeout: error?.startsWith("no progress") === true });
      },
    },
  };
}

/** Reads the log that switch.ts writes. */
function parseLog(text: string, files: readonly TestFile[]): Map<string, string[]> {
  const executed = new Map<string, string[]>();
  let current = files[0]!.name;
  for (const line of text.split("\n").slice(0, -1)) {
    const file = files.find(({ path }) => path === line);
    if (file !== undefined) current = file.name;
    else executed.set(current, [...new Set(executed.get(current)).add(line)]);
  }
  return executed;
}
