import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { transformSync } from "esbuild";
import { TemporaryFolder } from "../support/temporary-folder.ts";

export interface Outcome {
  /** A timeout is not a catch, because a busy machine can cause it. */
  readonly verdict: "caught" | "survived" | "timeout";
  /** The file and the test that failed. */
  readonly detail: string;
}

/** A temporary copy of the built project, whose modules can be replaced. */
export class BuildCopy extends TemporaryFolder {
  constructor() {
    super();
    for (const name of ["dist", "bin", "package.json"])
      cpSync(name, join(this.path, name), { recursive: true, filter: (path) => !/\.(map|ts)$/.test(path) });
    symlinkSync(resolve("node_modules"), join(this.path, "node_modules"));
  }

  /** Compiles `source` in place of the TypeScript file `file`. */
  replace(file: string, source: string): void {
    const { code } = transformSync(source, { loader: "ts", target: "es2023" });
    writeFileSync(this.#builtPath(file), code.replaceAll('.ts";', '.js";'));
  }

  /** Runs test files until one test fails. */
  async test(files: readonly string[]): Promise<Outcome> {
    for (const file of files) {
      const outcome = await this.#testFile(file);
      if (outcome !== undefined) return outcome;
    }
    return { verdict: "survived", detail: "" };
  }

  /** Resolves with undefined if the file passes. */
  async #testFile(file: string): Promise<Outcome | undefined> {
    const command = [process.execPath, "--test-reporter=tap", this.#builtPath(file)];
    // The process group includes the servers that a test starts.
    const child = spawn("sh", ["-c", `ulimit -t ${cpuSecondsMax}; exec "$@"`, "sh", ...command], {
      cwd: this.path,
      env: { ...process.env, TMPDIR: this.path },
      detached: true,
      stdio: ["ignore", "pipe", "ignore"],
    });
    let outcome: Outcome | undefined;
    const stop = (verdict: Outcome["verdict"], cause: string): void => {
      if (outcome === undefined && (child.exitCode ?? child.signalCode) === null)
        process.kill(-child.pid!, "SIGKILL");
      outcome ??= { verdict, detail: `${file}: ${cause}` };
    };
    const timer = setTimeout(() => stop("timeout", "no output"), silenceMsMax);
    let output = "";
    child.stdout.on("data", (chunk) => {
      timer.refresh();
      output += chunk;
      const [, name, report] = /^ *not ok \d+ - (.*?)\n(.*?)^ +\.\.\.$/ms.exec(output) ?? [];
      if (name !== undefined) stop(timeoutError.test(report!) ? "timeout" : "caught", name);
    });
    const [code, signal] = await once(child, "close");
    clearTimeout(timer);
    if (code !== 0) stop("caught", `exited with ${code ?? signal}`);
    return outcome;
  }

  #builtPath(file: string): string {
    return join(this.path, "dist", file.replace(/\.ts$/, ".js"));
  }
}

/** Ends an infinite loop. Every file of areas.ts needs less than half of this. */
const cpuSecondsMax = 15;
const silenceMsMax = 300_000;
/** Matches the report of a test that has exceeded a limit on elapsed time. */
const timeoutError = /testTimeoutFailure|code: 'TIMEOUT'|support\/until\.js/;
