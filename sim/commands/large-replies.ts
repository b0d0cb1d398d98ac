import { limits } from "../../src/base/limits.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import type { Prng } from "../prng.ts";
import type { Connection } from "../shards/clients/connection.ts";

type Words = readonly string[];

const clientBytesMax = 131_072;
/** As in production, `maxmemory-clients` is below the size limit of a reply, and that is below the limit of the output buffer. */
const lowLimits = {
  listingBytesMax: 2 * clientBytesMax,
  mgetBytesMax: 2 * clientBytesMax,
  outputBytesMax: 4 * clientBytesMax,
};
const value = "v".repeat(clientBytesMax / 8);
/** Numbers of values whose total size is below all of these limits, between them, and above them. */
const counts = [2, 12, 24, 40];

const writes: readonly Words[] = [
  ["CONFIG", "SET", "maxmemory-clients", String(clientBytesMax)],
  ["SET", "{large}string", value],
  ["HSET", "{large}hash", "field", value],
  ["SADD", "{large}set", value],
  ["JSON.SET", "{large}json", "$", `"${value}"`],
];

const reads: readonly ((count: number) => Words)[] = [
  (count) => ["MGET", ...Array(count).fill("{large}string")],
  (count) => ["HMGET", "{large}hash", ...Array(count).fill("field")],
  (count) => ["SRANDMEMBER", "{large}set", String(-count)],
  (count) => ["JSON.MGET", ...Array(count).fill("{large}json"), "$"],
];

const contexts: readonly ((read: Words) => Words[])[] = [
  (read) => [read, ["PING"]],
  (read) => [["SET", "{large}other", ""], read],
  (read) => [["MULTI"], ["SET", "{large}other", ""], read, ["EXEC"]],
  (read) => [["EVAL", "return redis.call(unpack(ARGV))", "1", read[1]!, ...read]],
];

export interface LargeRepliesParts {
  readonly random: Prng;
  readonly addresses: readonly string[];
  readonly connect: (address: string) => Connection;
  readonly pause: (ms: number) => Promise<void>;
}

/**
 * Invariant 47: every request gets a reply or a closed connection, whatever limits its reply exceeds. This client has no
 * timeout, so `run` does not end if a member does neither.
 */
export class LargeReplies {
  /** Describes the request that waits for its reply; "" if there is none. */
  pending = "";
  readonly #parts: LargeRepliesParts;

  constructor(parts: LargeRepliesParts) {
    this.#parts = parts;
  }

  /** Lowers some limits, which the caller must restore. */
  async run(): Promise<void> {
    const { random, addresses, pause } = this.#parts;
    for (const address of addresses)
      for (const write of writes) while (!(await this.#send(address, [write]))) await pause(100);
    Object.assign(limits, lowLimits);
    for (const read of reads)
      for (const count of counts)
        for (const context of contexts) await this.#send(random.pick(addresses), context(read(count)));
    this.pending = "";
  }

  /** Sends a pipeline on a new connection. Returns whether all its commands have succeeded. */
  async #send(address: string, pipeline: readonly Words[]): Promise<boolean> {
    const text = pipeline.map((words) => words.join(" ").slice(0, 80)).join("; ");
    this.pending = `${address} neither answers nor closes the connection, or keeps rejecting: ${text}`;
    const connection = this.#parts.connect(address);
    const replies = await connection.pipeline(pipeline);
    connection.close();
    return replies.every((reply) => reply !== undefined && !(reply instanceof ReplyError));
  }
}
