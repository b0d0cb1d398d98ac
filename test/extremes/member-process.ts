import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import type { Result, Task } from "./member.ts";

/** How the process of a member is started. */
export interface MemberOptions {
  readonly name: string;
  /** Path of the Node.js binary. */
  readonly node: string;
  readonly nodeOptions: readonly string[];
}

/** A member in a child process, which is started on demand and again after a failure. */
export class MemberProcess {
  readonly name: string;
  readonly #options: MemberOptions;
  #child: ChildProcess | undefined;
  #stderr = "";

  constructor(options: MemberOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** Resolves with the result, or with a description of the failure: an exception, a crash or a timeout. */
  async execute(task: Task): Promise<Result | string> {
    this.#child ??= this.#start();
    const child = this.#child;
    const { promise, resolve } = Promise.withResolvers<Result | string>();
    const onClose = (): void =>
      resolve(`crash: ${/^.*(?:FATAL|Error).*$/m.exec(this.#stderr)?.[0] ?? child.signalCode}`);
    const timer = setTimeout(resolve, timeoutMs, `timeout: no result after ${timeoutMs / 1000} s`);
    child.once("message", resolve).once("close", onClose).send(task);
    const result = await promise;
    clearTimeout(timer);
    child.off("close", onClose);
    if (typeof result === "string") this.stop();
    return result;
  }

  stop(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }

  #start(): ChildProcess {
    this.#stderr = "";
    const child = fork(join(import.meta.dirname, "member-main.js"), {
      execPath: this.#options.node,
      execArgv: [`--max-old-space-size=${heapMiB}`, ...this.#options.nodeOptions],
      serialization: "advanced",
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    const record = (output: unknown): void => {
      this.#stderr += `${output}\n`;
    };
    child.stderr!.on("data", record);
    return child.on("error", record);
  }
}

/** Detects endless loops. It is wall time, so it leaves room for a command with 30 s of work on a busy machine. */
const timeoutMs = 300_000;
/** The engine keeps its data outside the JavaScript heap, so only a single command can fill this. */
const heapMiB = 512;
