import type { Socket } from "node:net";
import { preciseCpuMicros } from "../../measure/cpu.ts";
import { connect } from "../connect.ts";
import type { Target } from "../redis-benchmark.ts";
import { ReplyCounter } from "./reply-counter.ts";
import { connections, times, usualCycle, usualPipeline, type Words, type Workload } from "./workload.ts";

/** Commands that are sent at once. */
interface Batch {
  readonly bytes: Buffer;
  readonly commands: number;
}

/** One client, which sends its batches in turn, each after the replies to the previous one. */
interface Client {
  readonly batches: readonly Batch[];
  readonly socket: Socket | undefined;
  sent: number;
}

/** Repeats a workload on one server. The requests are encoded in advance. */
export class EverydayLoad {
  readonly #target: Target;
  readonly #pipeline: number;
  readonly #setupSocket: Socket;
  readonly #clients: readonly Client[];

  private constructor(target: Target, pipeline: number, setupSocket: Socket, clients: readonly Client[]) {
    this.#target = target;
    this.#pipeline = pipeline;
    this.#setupSocket = setupSocket;
    this.#clients = clients;
  }

  /** Replaces all data of the server with that of the workload, and connects the clients. */
  static async open(target: Target, workload: Workload): Promise<EverydayLoad> {
    const { setup, operation, cycle = usualCycle, pipeline = usualPipeline, reconnects } = workload;
    const setupSocket = await connect(target.port);
    await exchange(setupSocket, batchOf([["FLUSHALL"], ...(setup?.() ?? [])]));
    const clients: Client[] = [];
    for (let client = 0; client < connections; client++) {
      const batches = times(cycle / connections / pipeline, (batch) =>
        batchOf(times(pipeline, (at) => operation((batch * pipeline + at) * connections + client)).flat()),
      );
      clients.push({ batches, socket: reconnects ? undefined : await connect(target.port), sent: 0 });
    }
    return new EverydayLoad(target, pipeline, setupSocket, clients);
  }

  /** Sends requests for `durationMs`, and at least one batch on each connection. */
  async run(durationMs: number): Promise<{ readonly cpuMicrosPerOp: number }> {
    const { port, pids } = this.#target;
    const endMs = performance.now() + durationMs;
    const before = preciseCpuMicros(pids);
    let operations = 0;
    const send = async (client: Client): Promise<void> => {
      do {
        const socket = client.socket ?? (await connect(port));
        await exchange(socket, client.batches[client.sent++ % client.batches.length]!);
        if (client.socket === undefined) socket.destroy();
        operations += this.#pipeline;
      } while (performance.now() < endMs);
    };
    await Promise.all(this.#clients.map(send));
    return { cpuMicrosPerOp: (preciseCpuMicros(pids) - before) / operations };
  }

  [Symbol.dispose](): void {
    this.#setupSocket.destroy();
    for (const { socket } of this.#clients) socket?.destroy();
  }
}

function batchOf(commands: readonly Words[]): Batch {
  const encoded = commands.map(
    (words) =>
      `*${words.length}\r\n${words.map((word) => `$${String(word).length}\r\n${word}\r\n`).join("")}`,
  );
  return { bytes: Buffer.from(encoded.join(""), "latin1"), commands: commands.length };
}

/** Sends a batch and waits for its replies. Whatever the socket receives afterwards is discarded. */
function exchange(socket: Socket, { bytes, commands }: Batch): Promise<void> {
  const counter = new ReplyCounter(commands);
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(new Error("the server has closed the connection"));
    const onData = (chunk: Buffer): void => {
      try {
        if (!counter.push(chunk)) return;
        socket.off("data", onData).off("close", onClose);
        resolve();
      } catch (error) {
        reject(error);
      }
    };
    socket.on("data", onData).on("close", onClose).write(bytes);
  });
}
