import { systemClock } from "../../platform/clock.ts";
import { ChildNode, type ChildOptions } from "../cluster/child-node.ts";
import { removedExitCodes } from "./member-config.ts";

export interface MemberProcessOptions
  extends Pick<ChildOptions, "id" | "environment" | "onOutput" | "isRaw"> {
  /** Returns the command-line arguments for the next start. */
  readonly args: (isFirstStart: boolean) => readonly string[];
  /** Called when the process has become ready or has exited. */
  readonly onChange: () => void;
  /** Called with a message when the process has exited unexpectedly. */
  readonly onExit: (message: string, wasServing: boolean) => void;
}

/** A process that takes longer than this to stop is killed. No acknowledged write is lost as a result. */
export const stopMsMax = 20_000;
/** The delay before a restart doubles with each failure, from the first of these values to the second. */
const restartMsMin = 250;
const restartMsMax = 10_000;
/** A process that has run for this long has recovered from its earlier failures. */
const recoveredMs = 30_000;

/** The process of one member. It is restarted whenever it exits, unless its shard has removed it. */
export class MemberProcess {
  isReady = false;
  /** Whether the process has ever been ready. */
  wasReady = false;
  /** Set once the process has exited because its shard has removed it: what to do with its data. */
  removal: keyof typeof removedExitCodes | undefined;
  readonly #options: MemberProcessOptions;
  #child: ChildNode;
  #restart: NodeJS.Timeout | undefined;
  #startedMs = 0;
  #failures = 0;
  #lastError = "";
  #isStopping = false;

  constructor(options: MemberProcessOptions) {
    this.#options = options;
    this.#child = this.#start(true);
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Why the process keeps exiting; undefined unless it has done so repeatedly and recently. */
  get problem(): string | undefined {
    if (this.removal !== undefined) return this.#lastError;
    return this.#failures < 2 || (this.isReady && this.#hasRecovered) ? undefined : this.#lastError;
  }

  /** Stops the process permanently. Resolves with what went wrong, if anything. */
  async stop(): Promise<string | undefined> {
    this.#isStopping = true;
    clearTimeout(this.#restart);
    if (this.#child.hasEnded) return undefined;
    const { problem } = await this.#child.stop(stopMsMax);
    // A process that is still loading its code has no signal handler yet.
    return problem === "SIGTERM" ? undefined : problem;
  }

  resize(containerBytes: number): void {
    if (this.isReady) this.#child.resize(containerBytes);
  }

  kill(): void {
    this.#child.kill();
  }

  get #hasRecovered(): boolean {
    return systemClock.monotonicMs() - this.#startedMs > recoveredMs;
  }

  #start(isFirstStart: boolean): ChildNode {
    const { args, onChange, onOutput } = this.#options;
    let error: string | undefined;
    this.#startedMs = systemClock.monotonicMs();
    const child = new ChildNode({
      ...this.#options,
      args: args(isFirstStart),
      onOutput: (line) => {
        error = /^kvorum: (.*)/.exec(line)?.[1] ?? error;
        onOutput(line);
      },
      onReady: () => {
        this.isReady = true;
        this.wasReady = true;
        onChange();
      },
    });
    void child.ended.then(({ problem = "exit code 0", code }) => {
      const wasServing = this.isReady;
      this.isReady = false;
      this.#lastError = error ?? problem;
      if (!this.#isStopping) this.#exited(problem, code, wasServing);
    });
    return child;
  }

  #exited(how: string, code: number | undefined, wasServing: boolean): void {
    const { id, onChange, onExit } = this.#options;
    if (code === removedExitCodes.erase) this.removal = "erase";
    else if (code === removedExitCodes.keep) this.removal = "keep";
    else {
      this.#failures = this.#hasRecovered ? 1 : this.#failures + 1;
      const delayMs = Math.min(restartMsMax, restartMsMin * 2 ** (this.#failures - 1));
      onExit(`${id} exited (${how}): restarting it in ${delayMs} ms`, wasServing);
      this.#restart = setTimeout(() => {
        this.#child = this.#start(false);
      }, delayMs);
    }
    onChange();
  }
}
