import { KvorumError } from "../../../base/errors.ts";
import { readU48 } from "../../../base/numbers.ts";
import { ProtobufWriter } from "../../../base/protobuf.ts";
import { KvClientError } from "../../../client/errors.ts";
import { decode, encode } from "../../../etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../../etcd/messages/schema.ts";
import { type Reply, ReplyError } from "../../../protocol/reply.ts";
import type { RequestArgument } from "../../../protocol/request-encoder.ts";
import type { ClusterKeys } from "../cluster-keys.ts";
import type { LeaseLife } from "./etcd-source.ts";

/** Keys that are listed at a time. */
const pageKeys = 1_000;
/** A reply to ETCD begins with the revision of the store. */
export const revisionBytes = 6;
/** How often a request is sent: the cluster may lose so many leaders while the request is under way. */
const triesMax = 5;

/** The cluster into which an etcd is copied, by the requests that etcd's clients make. */
export class EtcdTarget {
  readonly #cluster: ClusterKeys;

  constructor(cluster: ClusterKeys) {
    this.#cluster = cluster;
  }

  async read(name: string): Promise<Message<"KeyValue"> | undefined> {
    const request = { key: Buffer.from(name, "latin1") };
    const { response } = await this.#ask("RANGE", ["RangeRequest", request], "RangeResponse");
    return response.kvs[0];
  }

  /** The IDs of all leases. */
  async leases(): Promise<ReadonlySet<bigint>> {
    const { response } = await this.#ask("LEASES", ["Nothing", {}], "LeaseLeasesResponse");
    return new Set(response.leases.map(({ ID }) => ID));
  }

  /** Resolves with the revision of the put, which is that of the key. */
  put({ key, value, lease }: Message<"KeyValue">): Promise<{ readonly revision: number }> {
    return this.#ask("PUT", ["PutRequest", { key, value, lease }], "PutResponse");
  }

  /** Resolves with the revision of the store behind the delete. */
  async remove(name: string): Promise<{ readonly revision: number; readonly isRemoved: boolean }> {
    const request = { key: Buffer.from(name, "latin1") };
    const { revision, response } = await this.#ask(
      "DELETERANGE",
      ["DeleteRangeRequest", request],
      "DeleteRangeResponse",
    );
    return { revision, isRemoved: response.deleted > 0n };
  }

  /** The names of all keys, in the order of their bytes, page by page. */
  async *names(): AsyncGenerator<readonly string[], void, undefined> {
    for (let from = Buffer.from([0]); ; ) {
      const request = { key: from, range_end: Buffer.from([0]), limit: BigInt(pageKeys), keys_only: true };
      const { response } = await this.#ask("RANGE", ["RangeRequest", request], "RangeResponse");
      if (response.kvs.length > 0) yield response.kvs.map(({ key }) => key.toString("latin1"));
      if (!response.more) return;
      from = Buffer.concat([response.kvs.at(-1)!.key, Buffer.from([0])]);
    }
  }

  async takeLease({ id, granted, left }: LeaseLife): Promise<void> {
    await this.#ask("LEASECOPY", ["LeaseCopyRequest", { TTL: granted, ID: id, left }], "HeaderOnly");
  }

  /** Ends a lease with its keys, if it is there. */
  async endLease(id: bigint): Promise<void> {
    await this.#ask("LEASEREVOKE", ["LeaseRevokeRequest", { ID: id }], "HeaderOnly").catch((error) => {
      if (!String(error).includes("lease not found")) throw error;
    });
  }

  /** Rejects with KvorumError if the cluster refuses the request. */
  async #ask<Request extends MessageName, Response extends MessageName>(
    word: string,
    [request, draft]: readonly [Request, Draft<Request>],
    response: Response,
  ): Promise<{ readonly revision: number; readonly response: Message<Response> }> {
    const writer = new ProtobufWriter();
    encode(request, draft, writer);
    const reply = await this.#send(["ETCD", word, writer.take()]);
    if (reply instanceof ReplyError) throw new KvorumError("ERR", reply.message.replace(/^ETCD \d+ /, ""));
    const bytes = reply as Buffer;
    return { revision: readU48(bytes, 0), response: decode(response, bytes, revisionBytes) };
  }

  /** Sends a request, again if it may have been lost with its leader: these requests can be repeated. */
  async #send(words: readonly RequestArgument[]): Promise<Reply> {
    for (let tries = 1; ; tries++) {
      try {
        const reply = await this.#cluster.ask(0, words);
        if (tries === triesMax || !(reply instanceof ReplyError && reply.code === "UNKNOWN_OUTCOME"))
          return reply;
      } catch (error) {
        if (tries === triesMax || !(error instanceof KvClientError && error.applied === "maybe")) throw error;
      }
    }
  }
}
