import { ProtobufWriter } from "../../../src/base/protobuf.ts";
import { decode, encode } from "../../../src/etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../../src/etcd/messages/schema.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { RequestArgument } from "../../../src/protocol/request-encoder.ts";
import { Call, type CallTarget, encodeCall } from "../../../src/replica/caller.ts";
import type { Violations } from "../../checkers/checker.ts";
import { Application } from "../applications/application.ts";
import type { ProgramParts } from "../programs/program.ts";

const database = 15;
/** The number of keys that are written and deleted together. */
export const groupSize = 24;
const group = { key: Buffer.from("group/"), range_end: Buffer.from("group0") };
const keptKey = "kept";
/** Writes a key as a Redis client, so that only the reservation of its database protects it from eviction. */
const setKept = `redis.call("SELECT", ${database}) redis.call("SET", "${keptKey}", "1")`;
/** The size of the revision that precedes each response. */
const revisionBytes = 6;

/**
 * Reserves a database for the etcd API, and repeatedly writes a group of keys and deletes it by prefix. It
 * checks only what holds whether or not its failed requests were applied: the group is complete or absent,
 * and a key that nobody deletes stays.
 */
export class EtcdUser extends Application {
  readonly #violations: Violations;
  #isSetUp = false;
  #rounds = 0;

  constructor(parts: ProgramParts, violations: Violations) {
    super(parts);
    this.#violations = violations;
  }

  protected async work(): Promise<void> {
    if (!this.#isSetUp) await this.#setUp();
    const value = Buffer.from(`round ${++this.#rounds}`);
    const success = Array.from({ length: groupSize }, (_, i) => ({
      request_put: { key: Buffer.from(`${group.key}${i}`), value },
    }));
    await this.#call("TXN", ["TxnRequest", { success }], "TxnResponse");
    // The database is reserved, so this must fail.
    if (this.random.chance(0.2)) await this.write("SWAPDB", database - 1, database).catch(() => {});
    await this.pause(this.random.below(500));
    await this.#check();
    const { deleted } = await this.#call("DELETERANGE", ["DeleteRangeRequest", group], "DeleteRangeResponse");
    if (deleted !== 0n && deleted !== BigInt(groupSize))
      this.#violations.add(`A prefix delete removed ${deleted} of the ${groupSize} keys of the group.`);
    await this.#check();
  }

  async #setUp(): Promise<void> {
    // The new database inherits the history.
    await this.#send("harmless", "ETCD", "KEEP", "");
    await this.#send("harmless", "ETCD", "DATABASE", database, "LEAVE");
    await this.write("EVAL", setKept, 0);
    this.#isSetUp = true;
  }

  async #check(): Promise<void> {
    const all = { key: Buffer.from([0]), range_end: Buffer.from([0]) };
    const { kvs } = await this.#call("RANGE", ["RangeRequest", all], "RangeResponse");
    const values = kvs.filter(({ key }) => String(key) !== keptKey).map(({ value }) => String(value));
    if (values.length === kvs.length)
      this.#violations.add("The reserved database has lost a key that nobody deleted.");
    if (values.length > 0 && (values.length !== groupSize || new Set(values).size > 1))
      this.#violations.add(`A range saw a part of a write to the group of ${groupSize} keys: ${values}.`);
  }

  /** Sends a request with the command that the etcd API uses for it. */
  async #call<Request extends MessageName, Response extends MessageName>(
    subcommand: "TXN" | "RANGE" | "DELETERANGE",
    [request, draft]: readonly [Request, Draft<Request>],
    response: Response,
  ): Promise<Message<Response>> {
    const writer = new ProtobufWriter();
    encode(request, draft, writer);
    const reply = await this.#send(
      subcommand === "RANGE" ? "read" : "harmless",
      "ETCD",
      subcommand,
      writer.take(),
    );
    return decode(response, reply as Buffer, revisionBytes);
  }

  /** ETCD commands cannot be numbered, so the client may send a write twice. That breaks no check. */
  #send(kind: "read" | "harmless", ...words: readonly RequestArgument[]): Promise<Reply> {
    return this.client.run({ kind, words, bulkForm: "bytes", convert: (reply) => reply }, undefined);
  }
}

/** Counts the keys of the group at one member in mode "stale", which does not wait for the entry that is being applied. */
export function readGroup(replica: CallTarget, violations: Violations, onEnd: () => void): void {
  const keys = Array.from({ length: groupSize }, (_, i) => `${group.key}${i}`);
  new Call(replica, encodeCall(["EXISTS", ...keys]), { db: database, readMode: "stale" }, (count) => {
    if (typeof count === "number" && count % groupSize !== 0)
      violations.add(`A read saw ${count} of the ${groupSize} keys of the group.`);
    onEnd();
  }).submit();
}
