import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { type Cores, spawnPinned } from "../programs.ts";

/** The startup timeout, long enough to load millions of keys. A server that exits is detected immediately. */
const readyMsMax = 120_000;
const stopMsMax = 10_000;
/** The delay between attempts to reach a starting server. */
const retryMs = 20;
/** How many characters from the end of the server's output are shown if it fails to start. */
const complaintCharacters = 2_000;

/** A server process. */
export class Program {
  readonly #child: ChildProcess;
  #output = "";

  constructor(cores: Cores, command: readonly string[]) {
    this.#child = spawnPinned(cores, command, ["ignore", "pipe", "pipe"]);
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.on("data", (chunk: Buffer) => {
        this.#output = `${this.#output}${chunk}`.slice(-complaintCharacters);
      });
    }
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /**
   * Retries `ask` until it resolves. If the server exits or times out, kills it and throws an error with its
   * last output.
   */
  async answers(name: string, ask: () => Promise<unknown>): Promise<void> {
    const deadline = performance.now() + readyMsMax;
    for (;;) {
      const ending = this.#ending;
      const reason = ending ?? (await failureOf(ask));
      if (reason === undefined) return;
      if (ending !== undefined || performance.now() > deadline) {
        await this.end("SIGKILL");
        throw new Error(`${name} does not start: ${reason}\n${this.#output}`);
      }
      await pause(retryMs);
    }
  }

  /** Sends the signal, and resolves when the process is gone. */
  async end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    if (this.#ending !== undefined) return;
    const ended = once(this.#child, "exit");
    this.#child.kill(signal);
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), stopMsMax);
    await ended;
    clearTimeout(timer);
  }

  get #ending(): string | undefined {
    const how = this.#child.exitCode ?? this.#child.signalCode;
    return how === null ? undefined : `it ended with ${how}`;
  }
}

async function failureOf(ask: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await ask();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns a free port on 127.0.0.1. */
export function freePort(): Promise<number> {
  return listenOnce(0);
}

/** A range below Linux's ephemeral ports, so that a restarted server finds its port still free. */
const lastingRange = { from: 16_000, to: 32_000 } as const;

/** Returns a free port that no outgoing connection will take while its server is down. */
export async function lastingPort(): Promise<number> {
  const { from, to } = lastingRange;
  for (;;) {
    try {
      return await listenOnce(from + Math.floor(Math.random() * (to - from)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
}

/** The distance between a client port and the default peer port, in kvorum and in Valkey Cluster. */
const peerPortOffset = 10_000;

/** Returns the first of `count` consecutive lasting ports that are free, as are their peer ports. */
export async function lastingPorts(count: number): Promise<number> {
  const { from, to } = lastingRange;
  for (;;) {
    const first = from + Math.floor(Math.random() * (to - peerPortOffset - count - from));
    try {
      for (let port = first; port < first + count; port++)
        for (const wanted of [port, port + peerPortOffset]) await listenOnce(wanted);
      return first;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
}

async function listenOnce(wanted: number): Promise<number> {
  const listener = net.createServer().listen(wanted, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address() as net.AddressInfo;
  listener.close();
  await once(listener, "close");
  return port;
}
