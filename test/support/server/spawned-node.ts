import { readFileSync } from "node:fs";
import { type Running, type RunOptions, startKvorum } from "../command-line.ts";

const lastWordsMax = 4_000;

/** A node in a process of its own, as `kvorum start` makes it. Dispose of it to stop it. */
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

  /** A node whose data is in a directory. */
  static startIn(directory: string, ...options: readonly string[]): Promise<SpawnedNode> {
    return SpawnedNode.startWith({}, "--data", directory, ...options);
  }

  /** A node that no time limit ends, and that logs errors alone. Without a directory its data is in memory. */
  static startForLong(directory?: string): Promise<SpawnedNode> {
    const data = directory === undefined ? ["--memory"] : ["--data", directory];
    return SpawnedNode.startWith({ runMsMax: 0 }, "--loglevel", "error", ...data);
  }

  static async startWith(how: RunOptions, ...options: readonly string[]): Promise<SpawnedNode> {
    const running = startKvorum(["start", "--listen", "127.0.0.1:0", ...options], how);
    const banner = await running.sees(/serves on 127\.0\.0\.1:(\d+)/);
    return new SpawnedNode(running, Number(/serves on 127\.0\.0\.1:(\d+)/.exec(banner)![1]));
  }

  /** Memory of the process that is with the operating system (Linux, as /proc is read). */
  get residentBytes(): number {
    return this.#memory("VmRSS");
  }

  /** The most that it ever was. */
  get peakBytes(): number {
    return this.#memory("VmHWM");
  }

  #memory(name: string): number {
    const status = readFileSync(`/proc/${this.running.process.pid}/status`, "latin1");
    return Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(status)![1]) * 1024;
  }

  /** How the process has ended, and the end of what it wrote to stderr; "" while it runs. */
  lastWords(): string {
    const { process, stderr } = this.running;
    const ending = process.exitCode ?? process.signalCode;
    return ending === null ? "" : `the node has ended: ${ending}\n${stderr.slice(-lastWordsMax)}`;
  }

  /** Kills the process, as a power switch would. */
  async kill(): Promise<void> {
    this.running.process.kill("SIGKILL");
    await this.running.ended;
  }

  /** Asks it to stop, and waits until it has. Resolves with the exit code. */
  async stop(): Promise<number | string> {
    this.running.process.kill("SIGTERM");
    return (await this.running.ended).code;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
