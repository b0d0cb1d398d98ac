import { once } from "node:events";
import net from "node:net";
import { ManagedProcess } from "../../test/support/managed-process.ts";
import { type Cores, pinned } from "../programs.ts";

const stopMsMax = 10_000;
/** How many characters from the end of the server's output are shown if it fails to start. */
const complaintCharacters = 2_000;

/** A server process. */
export class Program extends ManagedProcess {
  #output = "";

  constructor(cores: Cores, command: readonly string[]) {
    super(pinned(cores, command), { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.process.stdout!, this.process.stderr!]) {
      stream.on("data", (chunk: Buffer) => {
        this.#output = `${this.#output}${chunk}`.slice(-complaintCharacters);
      });
    }
  }

  /** Stops the server. A slow shutdown ends with SIGKILL and is no error, since the measurement is complete. */
  async shutDown(): Promise<void> {
    await this.stop(stopMsMax).catch(() => {});
  }

  protected override recentOutput(): string {
    return this.#output;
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
