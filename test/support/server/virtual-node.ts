import { Engine } from "../../../src/engine/engine.ts";
import { encodeMemberMetadata } from "../../../src/peers/member-metadata.ts";
import { ReplyError } from "../../../src/protocol/reply.ts";
import { PUSH, REPLY, ReplyDecoder } from "../../../src/protocol/reply-decoder.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import type { Replica } from "../../../src/replica/contract.ts";
import { MemoryReplica } from "../../../src/replica/memory.ts";
import type { Server } from "../../../src/server/server.ts";
import type { ServerSettings } from "../../../src/settings/settings.ts";
import { newPagePool } from "../engine/page-pool.ts";
import type { VirtualTime } from "../virtual-time.ts";
import { makeServer } from "./make-server.ts";
import { MemoryNet } from "./memory-net.ts";

/** Sends a pipeline, whose commands are separated by semicolons. Resolves with the replies as text. */
export type Send = (pipeline: string) => Promise<string[]>;

/** A server on virtual time. */
export class VirtualNode implements AsyncDisposable {
  readonly server: Server;
  readonly #net: MemoryNet;

  private constructor(clock: VirtualTime, replica: Replica, changes: Partial<ServerSettings>) {
    this.#net = new MemoryNet(clock);
    this.server = makeServer({ replica, clock, net: this.#net }, { writeTimeoutMs: 500, ...changes });
  }

  static async start(
    clock: VirtualTime,
    changes: Partial<ServerSettings> = {},
    replica: Replica = memoryReplica(clock),
  ): Promise<VirtualNode> {
    const node = new VirtualNode(clock, replica, changes);
    await node.server.listen("127.0.0.1", 1);
    return node;
  }

  connect(): Send {
    return connectTo(this.#net, 1);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { stream } of this.server.clients.values()) stream.destroy();
    await this.server.close();
  }
}

/** Connects a Redis client to a port of `net`. */
export function connectTo(net: MemoryNet, port: number): Send {
  const decoder = new ReplyDecoder("text");
  const replies: string[] = [];
  const pending: { readonly count: number; readonly resolve: (replies: string[]) => void }[] = [];
  const received = (bytes: Buffer): boolean => {
    decoder.push(Buffer.from(bytes));
    for (let found = decoder.next(); found === REPLY || found === PUSH; found = decoder.next())
      replies.push(decoder.value instanceof ReplyError ? `-${decoder.value.code}` : String(decoder.value));
    while (pending[0] !== undefined && replies.length >= pending[0].count) {
      const { count, resolve } = pending.shift()!;
      resolve(replies.splice(0, count));
    }
    return true;
  };
  const handler = { connected() {}, drained() {}, ended() {}, closed() {}, received };
  const stream = net.connect({ port, handler });
  return (pipeline) => {
    const requests = pipeline.split("; ").map((line) => encodeRequest(line.split(" ")));
    stream.write(Buffer.concat(requests));
    return new Promise((resolve) => pending.push({ count: requests.length, resolve }));
  };
}

export function memoryReplica(clock: VirtualTime): MemoryReplica {
  return new MemoryReplica(new Engine([1, 2], newPagePool()), clock);
}

/** A voter with addresses, which MOVED needs. */
export function voter(id: string): { id: string; isVoter: boolean; about: string } {
  return {
    id,
    isVoter: true,
    about: encodeMemberMetadata({ client: "127.0.0.1:1", peer: "127.0.0.1:2", incarnation: "0".repeat(16) }),
  };
}
