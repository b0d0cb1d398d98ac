import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { killIfRunning, ProcessTree } from "./process-tree.ts";
import type { FileReport } from "./test-report.ts";
import type { TestMessage } from "./test-reporter.ts";

export interface TestFile {
  /** The path of the source in the repository, such as "src/base/ring.test.ts". */
  readonly name: string;
  /** The absolute path of the built file. */
  readonly path: string;
  readonly report: Pick<FileReport, "printed" | "receive" | "end" | "failures">;
}

export interface TestProcessOptions {
  /** The process is killed if no test starts or ends for this long. */
  readonly timeoutMs: number;
  /** The built project whose loader runs the files. By default, this one. */
  readonly root?: string;
  /** Starts a process group, and kills the rest of it when the test process exits. Needs a POSIX system. */
  readonly killsOrphans?: boolean;
  readonly nodeFlags?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

const reporter = `--test-reporter=${import.meta.resolve("./test-reporter.js")}`;
const ownRoot = join(import.meta.dirname, "../..");

/** A child process that runs test files in order, and passes their results to their reports. */
export class TestProcess {
  readonly tree: ProcessTree;
  /** Resolves when all files have been reported. */
  readonly ended: Promise<void>;
  readonly #files: readonly TestFile[];
  readonly #abort = new AbortController();
  /** The index of the file whose results are arriving. */
  #current = 0;

  constructor(files: readonly TestFile[], options: TestProcessOptions) {
    const { timeoutMs, root = ownRoot, killsOrphans = false, nodeFlags = [], environment } = options;
    this.#files = files;
    const loader = join(root, "dist/scripts/test-loader.js");
    const child = spawn(
      process.execPath,
      [reporter, ...nodeFlags, loader, ...files.map(({ path }) => path)],
      {
        cwd: root,
        detached: killsOrphans,
        // Tests trust only the certificates that they create, and loading others adds 0.2 s to the start of each process.
        env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, ...environment },
        stdio: ["ignore", "pipe", "pipe", "pipe"],
      },
    );
    this.tree = new ProcessTree(child.pid!);
    if (killsOrphans) child.once("exit", () => killIfRunning(-child.pid!));
    const timer = setTimeout(() => this.kill(`no progress and no exit for ${timeoutMs} ms`), timeoutMs);
    for (const output of [child.stdout!, child.stderr!])
      output.setEncoding("utf8").on("data", (text: string) => files[this.#current]!.report.printed(text));
    createInterface({ input: child.stdio[3] as Readable, signal: this.#abort.signal }).on("line", (line) => {
      timer.refresh();
      this.#receive(JSON.parse(line));
    });
    // After a kill, an orphan may keep the pipes open, so that "close" never comes.
    this.ended = once(child, "close", { signal: this.#abort.signal })
      .then(
        ([code, signal]) => {
          const isExplained = code === 0 || (code === 1 && this.hasFailed);
          return isExplained ? undefined : `the process ended with ${signal ?? `exit code ${code}`}`;
        },
        () => String(this.#abort.signal.reason),
      )
      .then((error) => {
        clearTimeout(timer);
        files[this.#current]!.report.end(error);
        for (const { report } of files.slice(this.#current + 1))
          report.end("its shared process ended before it ran");
      });
  }

  get hasFailed(): boolean {
    return this.#files.some(({ report }) => report.failures.length > 0);
  }

  /** Kills the process with its descendants, and fails the running test with `reason`. */
  kill(reason: string): void {
    this.tree.kill();
    this.#abort.abort(reason);
  }

  #receive(message: TestMessage): void {
    if (this.#files.length === 1) {
      this.#files[0]!.report.receive(message);
      return;
    }
    const [suite, ...path] = message.path;
    const index = this.#files.findIndex((file) => file.path === suite);
    while (this.#current < index) this.#files[this.#current++]!.report.end();
    // The tests that separate the files belong to none of them.
    this.#files[index]?.report.receive({ ...message, path });
  }
}
