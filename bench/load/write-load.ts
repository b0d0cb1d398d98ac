import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { sharedCores, spawnPinned } from "../programs.ts";
import type { Protocol } from "./write-lane.ts";

/** What the clients experienced since the last call of `mark`. */
export interface Waits {
  /**
   * Each client's longest interval without an acknowledgement. Client i starts at member i modulo the number
   * of members.
   */
  readonly longestMs: readonly number[];
  /** The total number of error replies, broken connections and timeouts. */
  readonly errors: number;
}

export interface WriteLoadOptions {
  readonly protocol: Protocol;
  readonly ports: readonly number[];
  readonly clients: number;
  /** The delay between an acknowledgement and the client's next write. */
  readonly paceMs: number;
}

const program = join(import.meta.dirname, "programs/write-load.js");
/** The timeout of a control command. Clients that wait longer than this for a write are considered stuck. */
const orderMsMax = 120_000;

/** A continuous write load that runs while members fail or leadership changes: see programs/write-load.ts. */
export class WriteLoad implements Disposable {
  readonly #child: ChildProcess;
  readonly #answers: AsyncIterator<string>;

  constructor(options: WriteLoadOptions) {
    const command = writeLoadCommand(options.ports.join(","), options);
    this.#child = spawnPinned(sharedCores, command, ["pipe", "pipe", "inherit"]);
    this.#answers = createInterface(this.#child.stdout!)[Symbol.asyncIterator]();
  }

  /** Resolves when all clients are writing to their home members again. */
  async returnHome(): Promise<void> {
    await this.#order("home");
  }

  async mark(): Promise<void> {
    await this.#order("mark");
  }

  async report(): Promise<Waits> {
    return (await this.#order("report")) as Waits;
  }

  /**
   * Stops the load once no write is in flight. Returns the number of acknowledged writes, each of which
   * created a key.
   */
  async stop(): Promise<number> {
    const acknowledged = (await this.#order("stop")) as number;
    if (this.#child.exitCode === null) await once(this.#child, "exit");
    return acknowledged;
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }

  async #order(order: string): Promise<unknown> {
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), orderMsMax);
    this.#child.stdin!.write(`${order}\n`);
    const { done, value } = await this.#answers.next();
    clearTimeout(timer);
    if (done) throw new Error(`the load ended, or its clients wait for ever: ${order}`);
    return JSON.parse(value);
  }
}

export function writeLoadCommand(ports: string, options: WriteLoadOptions): string[] {
  const { protocol, clients, paceMs } = options;
  return [
    ...[process.execPath, program, "--protocol", protocol, "--ports", ports],
    ...["--clients", String(clients), "--pace-ms", String(paceMs)],
  ];
}
