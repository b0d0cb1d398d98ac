import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";

/** The exit code of a process, or the signal that ended it. */
export type ExitStatus = number | NodeJS.Signals;

/** The timeout for startup and shutdown, long enough for millions of keys or a busy machine. */
const waitMsMax = 120_000;
const probeIntervalMs = 20;
const outputCharactersMax = 8_192;

const alive = new Set<ChildProcess>();

process.once("exit", () => {
  for (const child of alive) child.kill("SIGKILL");
});

/** A child process of a test, a chaos run or a benchmark. It is killed if this process exits first. */
export class ManagedProcess implements AsyncDisposable {
  readonly process: ChildProcess;
  /** Resolves when the process has exited. Its pipes may still hold output. */
  readonly exited: Promise<ExitStatus>;
  #isPaused = false;

  constructor(command: readonly string[], options: SpawnOptions) {
    this.process = spawn(command[0]!, command.slice(1), options);
    alive.add(this.process);
    this.exited = new Promise((resolve) => {
      this.process.once("exit", (code, signal) => {
        alive.delete(this.process);
        resolve(code ?? signal!);
      });
    });
  }

  get pid(): number {
    return this.process.pid!;
  }

  get isAlive(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Simulates a hung machine: the process stops responding, but its connections stay open. */
  pause(): void {
    this.#isPaused = true;
    this.process.kill("SIGSTOP");
  }

  resume(): void {
    this.#isPaused = false;
    this.process.kill("SIGCONT");
  }

  /** Calls `probe` until it resolves. Rejects if the process exits first; on timeout, also kills it. */
  async untilReady(name: string, probe: () => Promise<unknown>): Promise<void> {
    const deadline = performance.now() + waitMsMax;
    while (this.isAlive) {
      try {
        await probe();
        return;
      } catch (error) {
        if (performance.now() > deadline) {
          await this.kill();
          throw new Error(`${name} does not start:\n${this.recentOutput()}`, { cause: error });
        }
      }
      await sleep(probeIntervalMs);
    }
    throw new Error(`${name} does not start: it ended with ${await this.exited}\n${this.recentOutput()}`);
  }

  /** Sends SIGTERM and waits for the exit. On timeout, kills the process and rejects. */
  async stop(timeoutMs: number = waitMsMax): Promise<ExitStatus> {
    if (this.#isPaused) this.resume();
    this.process.kill("SIGTERM");
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = this.process.kill("SIGKILL");
    }, timeoutMs);
    const status = await this.exited;
    clearTimeout(timer);
    if (!isLate) return status;
    const command = this.process.spawnargs.join(" ");
    throw new Error(`no exit within ${timeoutMs} ms of SIGTERM: ${command}\n${this.recentOutput()}`);
  }

  /** Sends SIGKILL and waits for the exit. */
  async kill(): Promise<void> {
    this.process.kill("SIGKILL");
    await this.exited;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  /** The output to include in errors. Subclasses that capture output override it. */
  protected recentOutput(): string {
    return "";
  }
}

/** A process that keeps the end of its output, to explain why it fails to start or stop. */
export class LoggedProcess extends ManagedProcess {
  #output = "";

  constructor(command: readonly string[], options: SpawnOptions = {}) {
    super(command, { ...options, stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.process.stdout!, this.process.stderr!])
      stream.on("data", (chunk: Buffer) => {
        this.#output = `${this.#output}${chunk}`.slice(-outputCharactersMax);
      });
  }

  override recentOutput(): string {
    return this.#output;
  }
}
