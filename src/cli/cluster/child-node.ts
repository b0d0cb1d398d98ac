import { type ChildProcess, spawn } from "node:child_process";
import { withSharedCores } from "../../platform/gc-tuning.ts";
import { textOfLine } from "../logger.ts";

/** How a node's process exited. */
export interface ChildExit {
  /** The exit code, signal or spawn error as text. Undefined after a clean exit. */
  readonly problem: string | undefined;
  /** The exit code; absent after a signal or a spawn error. */
  readonly code?: number;
}

export interface ChildOptions {
  readonly id: string;
  /** The command-line arguments after "kvorum". */
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Called with each line of the node's output, without the newline. */
  readonly onOutput: (line: string) => void;
  /** Whether log lines are passed on as JSON, instead of as text. */
  readonly isRaw?: boolean;
  readonly onReady: () => void;
}

/**
 * A node running in a child process, which exits when this process does. It is detached from the terminal's
 * Ctrl-C, so that the nodes can be stopped one at a time.
 */
export class ChildNode {
  readonly id: string;
  readonly ended: Promise<ChildExit>;
  hasEnded = false;
  readonly #process: ChildProcess;

  constructor({ id, args, environment, onOutput, isRaw, onReady }: ChildOptions) {
    this.id = id;
    const child = spawn(process.execPath, [process.argv[1]!, ...args], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
      env: withSharedCores(environment),
      detached: true,
    });
    this.#process = child;
    child.on("message", onReady);
    new Lines(child.stdout!, onOutput);
    new Lines(child.stderr!, (line) => onOutput(isRaw ? line : textOfLine(line, process.stderr)));
    this.ended = new Promise((resolve) => {
      child.once("error", (error) => this.#end(resolve, { problem: `cannot be started: ${error.message}` }));
      // Use "close" rather than "exit", because it fires after all output has been read.
      child.once("close", (code, signal) => {
        const how = signal === null ? `exit code ${code}` : signal;
        this.#end(resolve, { problem: code === 0 ? undefined : how, ...(code !== null && { code }) });
      });
    });
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Sends SIGTERM, then SIGKILL after `timeoutMs`. Resolves when the process has exited. */
  async stop(timeoutMs: number): Promise<ChildExit> {
    this.#process.kill("SIGTERM");
    const timer = setTimeout(() => this.kill(), timeoutMs);
    const end = await this.ended;
    clearTimeout(timer);
    return end;
  }

  /** Tells the node its new share of the container's memory. Does nothing if it has exited. */
  resize(containerBytes: number): void {
    this.#process.send(containerBytes, () => {});
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }

  #end(resolve: (end: ChildExit) => void, exit: ChildExit): void {
    this.hasEnded = true;
    resolve(exit);
  }
}

/** Splits a stream into lines. */
class Lines {
  #rest = "";

  constructor(stream: NodeJS.ReadableStream, take: (line: string) => void) {
    stream.setEncoding("utf8");
    stream.on("data", (text: string) => {
      const lines = (this.#rest + text).split("\n");
      this.#rest = lines.pop()!;
      for (const line of lines) take(line);
    });
    stream.on("end", () => {
      if (this.#rest !== "") take(this.#rest);
    });
  }
}
