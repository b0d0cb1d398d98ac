import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { type ExitStatus, ManagedProcess } from "./managed-process.ts";

export const program: string = join(import.meta.dirname, "../../../bin/kvorum.js");

/**
 * The timeout for expected output. It allows for a machine so busy that a node takes half a minute to start.
 */
const waitMsMax = 60_000;
/** The default time after which a process is considered hung and is killed. */
const runMsMax = 90_000;
const recentOutputLength = 4_000;

export interface Ending {
  readonly code: ExitStatus;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly input?: string | Buffer;
  readonly environment?: Readonly<Record<string, string>>;
  /** The home directory, where the shell keeps its history. Defaults to a new temporary directory. */
  readonly home?: string;
  readonly directory?: string;
  /** The time in ms after which the process is killed, or 0 for never. */
  readonly runMsMax?: number;
  /** The executable to run instead of this checkout's, such as an old release. */
  readonly program?: string;
  /** Options of Node.js itself. */
  readonly nodeOptions?: readonly string[];
  /** The user and group to run as. Defaults to those of the test process. */
  readonly uid?: number;
  readonly gid?: number;
}

/** A child process, with the output that it has written so far. */
export class Running extends ManagedProcess {
  stdout = "";
  stderr = "";
  /** Resolves when the process has exited and all output has arrived. `stop` and `kill` wait for it too. */
  readonly ended: Promise<Ending>;
  /** Callbacks that wake the callers of `sees` when there is new output or the process exits. */
  readonly #waiting: (() => void)[] = [];

  constructor(command: string, args: readonly string[], options: RunOptions) {
    const home = options.home ?? mkdtempSync(join(tmpdir(), "kvorum-home-"));
    super([command, ...args], {
      cwd: options.directory,
      ...(options.uid === undefined ? {} : { uid: options.uid, gid: options.gid }),
      timeout: options.runMsMax ?? runMsMax,
      killSignal: "SIGKILL",
      env: { ...ownEnvironment(), HOME: home, ...options.environment },
    });
    this.process.stdout!.on("data", (bytes) => this.#add("stdout", bytes));
    this.process.stderr!.on("data", (bytes) => this.#add("stderr", bytes));
    this.process.stdin!.on("error", () => {});
    this.ended = new Promise((resolve) => {
      this.process.once("close", (code, signal) => {
        if (options.home === undefined) rmSync(home, { recursive: true, force: true });
        this.#changed();
        resolve({ code: code ?? signal!, stdout: this.stdout, stderr: this.stderr });
      });
    });
  }

  /**
   * Resolves with the output so far as soon as it matches `pattern`. Rejects on timeout, or if the process
   * exits first.
   */
  async sees(pattern: RegExp, stream: "stdout" | "stderr" = "stdout"): Promise<string> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.#changed();
    }, waitMsMax);
    while (!pattern.test(this[stream])) {
      if (isLate || !this.isAlive) {
        clearTimeout(timer);
        this.process.kill("SIGKILL");
        throw new Error(`waited in vain for ${pattern}:\n${this.stdout}\n${this.stderr}`);
      }
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    clearTimeout(timer);
    return this[stream];
  }

  /**
   * Discards the output so far, writes `keys` to standard input, and waits for output that matches `pattern`.
   */
  async type(keys: string, pattern: RegExp): Promise<string> {
    this.stdout = "";
    this.process.stdin!.write(keys);
    return this.sees(pattern);
  }

  override async stop(timeoutMs?: number): Promise<ExitStatus> {
    await super.stop(timeoutMs);
    return (await this.ended).code;
  }

  override async kill(): Promise<void> {
    await super.kill();
    await this.ended;
  }

  override recentOutput(): string {
    return this.stderr.slice(-recentOutputLength);
  }

  #changed(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }

  #add(stream: "stdout" | "stderr", bytes: Buffer): void {
    this[stream] += stripVTControlCharacters(bytes.toString());
    this.#changed();
  }
}

/** Starts `kvorum` with these arguments. */
export function startKvorum(args: readonly string[], options: RunOptions = {}): Running {
  return new Running(
    process.execPath,
    [...(options.nodeOptions ?? []), options.program ?? program, ...args],
    options,
  );
}

/** Runs `kvorum` with these arguments and waits for it to exit. */
export function runKvorum(args: readonly string[], options: RunOptions = {}): Promise<Ending> {
  const running = startKvorum(args, options);
  running.process.stdin!.end(options.input ?? "");
  return running.ended;
}

/** Starts `kvorum` in a pseudo-terminal. `script` is the path of script(1), which creates it. */
export function startAtTerminal(script: string, args: readonly string[], options: RunOptions): Running {
  const command = [process.execPath, program, ...args].map((word) => `'${word}'`).join(" ");
  return new Running(script, ["-qec", command, "/dev/null"], {
    ...options,
    environment: { TERM: "xterm", ...options.environment },
  });
}

/** Returns the environment without the developer's own settings for kvorum, Node.js and colours. */
function ownEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(?:KVORUM_|NO_COLOR$|FORCE_COLOR$|NODE_)/.test(name)),
  );
}
