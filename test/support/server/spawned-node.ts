import { readFileSync } from "node:fs";
import { type Running, type RunOptions, startKvorum } from "../command-line.ts";

/** A node in its own process, started with `kvorum start`. Dispose of it to stop it. */
export class SpawnedNode {
  readonly running: Running;
  readonly port: number;

  private constructor(running: Running, port: number) {
    this.running = running;
    this.port = port;
  }

  static start(...options: readonly string[]): Promise<SpawnedNode> {
    return SpawnedNode.startWith({}, "--memory", ...options);
  }

  /** Starts a node that stores its data in `directory`. */
  static startIn(directory: string, ...options: readonly string[]): Promise<SpawnedNode> {
    return SpawnedNode.startWith({}, "--data", directory, ...options);
  }

  /** Starts a node without a time limit that logs only errors. Without `directory`, its data is in memory. */
  static startForLong(directory?: string): Promise<SpawnedNode> {
    const data = directory === undefined ? ["--memory"] : ["--data", directory];
    return SpawnedNode.startWith({ runMsMax: 0 }, "--loglevel", "error", ...data);
  }

  static async startWith(how: RunOptions, ...options: readonly string[]): Promise<SpawnedNode> {
    const running = startKvorum(["start", "--listen", "127.0.0.1:0", ...options], how);
    const banner = await running.sees(/serves on 127\.0\.0\.1:(\d+)/);
    return new SpawnedNode(running, Number(/serves on 127\.0\.0\.1:(\d+)/.exec(banner)![1]));
  }

  /** The resident set size of the process. It is read from /proc, so this works only on Linux. */
  get residentBytes(): number {
    return this.#memory("VmRSS");
  }

  /** The peak resident set size of the process. */
  get peakBytes(): number {
    return this.#memory("VmHWM");
  }

  #memory(name: string): number {
    const status = readFileSync(`/proc/${this.running.process.pid}/status`, "latin1");
    return Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(status)![1]) * 1024;
  }

  /** Returns the exit status and the end of standard error, or "" while the process is running. */
  lastWords(): string {
    const { process } = this.running;
    const ending = process.exitCode ?? process.signalCode;
    return ending === null ? "" : `the node has ended: ${ending}\n${this.running.recentOutput()}`;
  }

  /** Kills the process with SIGKILL. */
  kill(): Promise<void> {
    return this.running.kill();
  }

  /** Sends SIGTERM and waits for the process to exit. Resolves with the exit code. */
  stop(): Promise<number | string> {
    return this.running.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
