import { randomBytes } from "node:crypto";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import { stagingIdLength, stagingNameOf } from "../protocol/staging-name.ts";
import type { ValueKind } from "../rdb/value.ts";
import type { SendCommand } from "./cluster-keys.ts";

type Words = readonly RequestArgument[];

/** Executes the command in ARGV[2..], which creates the staging key, and sets the TTL ARGV[1] in the same step. */
const createScript = `redis.call(unpack(ARGV, 2))
return redis.call("PEXPIRE", KEYS[1], ARGV[1])`;

/**
 * Replaces KEYS[2] with the staging key, and sets the expiry time ARGV[1]. ARGV[2..] is the command that removes the
 * placeholder, if there is one. Returns 0 if the staging key has no TTL, which means that it was lost and perhaps created again.
 * KEYS[2] is written last, so it is unchanged if a command is denied.
 */
const commitScript = `if redis.call("PTTL", KEYS[1]) < 0 then return 0 end
if ARGV[2] then redis.call(unpack(ARGV, 2)) end
if ARGV[1] == "0" then redis.call("PERSIST", KEYS[1]) else redis.call("PEXPIREAT", KEYS[1], ARGV[1]) end
if redis.call("EXISTS", KEYS[1]) == 1 then redis.call("RENAME", KEYS[1], KEYS[2]) else redis.call("DEL", KEYS[2]) end
return 1`;

const lost = new ReplyError(
  "ERR its staging key was evicted, deleted or has expired: raise maxmemory if it is reached, then repeat the import",
);

/** The staging keys of an import that are neither committed nor discarded. */
export class StagingKeys extends Set<StagingKey> {
  /** Once this is set, no staging key is written. */
  isClosed = false;

  /** Discards the keys, because their values will not be completed. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this].map((staging) => staging.discard()));
  }
}

/**
 * A temporary key in which a value is built with several commands before it replaces the real key atomically. It has a TTL
 * from its creation on, so it disappears even if the import is killed. Methods resolve with a reply, which may be an error.
 */
export class StagingKey {
  readonly name: Buffer;
  readonly #destination: SendCommand;
  readonly #key: Buffer;
  readonly #open: StagingKeys;
  #removePlaceholder: Words = [];
  /** Resolves when all commands so far have ended. */
  #idle: Promise<unknown> = Promise.resolve();

  constructor(ask: SendCommand, key: Buffer, open: StagingKeys = new StagingKeys()) {
    this.#destination = ask;
    this.#open = open.add(this);
    this.#key = key;
    const id = randomBytes(stagingIdLength / 2).toString("hex");
    this.name = Buffer.from(stagingNameOf(key.toString("latin1"), id), "latin1");
  }

  /** Creates the key with a short command. */
  async create(words: Words): Promise<Reply> {
    const ttlMs = limits.stagingKeyTtlMs;
    return orLost(await this.#ask(["EVAL", createScript, 1, this.name, ttlMs, ...words]));
  }

  /** Creates a collection with a placeholder, which keeps it in existence even if all hash fields expire. */
  createCollection(kind: Exclude<ValueKind, "string">): Promise<Reply> {
    const { name } = this;
    const placeholder = randomBytes(16);
    const commands: Record<typeof kind, readonly [add: Words, remove: Words]> = {
      list: [
        ["RPUSH", name, placeholder],
        ["LPOP", name],
      ],
      set: [
        ["SADD", name, placeholder],
        ["SREM", name, placeholder],
      ],
      hash: [
        ["HSET", name, placeholder, ""],
        ["HDEL", name, placeholder],
      ],
      zset: [
        ["ZADD", name, 0, placeholder],
        ["ZREM", name, placeholder],
      ],
    };
    const [add, remove] = commands[kind];
    this.#removePlaceholder = remove;
    return this.create(add);
  }

  /** Creates the key from a DUMP payload. */
  restore(payload: Buffer): Promise<Reply> {
    return this.#ask(["RESTORE", this.name, limits.stagingKeyTtlMs, payload]);
  }

  /** Sends a command for the existing key, and renews its TTL. */
  async send(words: Words): Promise<Reply> {
    const renew = ["PEXPIRE", this.name, limits.stagingKeyTtlMs, "XX"];
    const [reply, renewal] = await Promise.all([this.#ask(words), this.#ask(renew)]);
    return renewal === 1 ? reply : orLost(renewal);
  }

  /** Replaces the real key. `deadline` is its expiry time in Unix milliseconds, or 0 for no TTL. */
  async commit(deadline: number): Promise<Reply> {
    const keys = [this.name, this.#key];
    const reply = await this.#ask(["EVAL", commitScript, 2, ...keys, deadline, ...this.#removePlaceholder]);
    if (reply === 1) this.#open.delete(this);
    return orLost(reply);
  }

  /** Deletes the key after the pending commands, which could create it again. If that fails, it is left to expire. */
  async discard(): Promise<void> {
    await this.#idle;
    await this.#destination(["DEL", this.name]).catch(() => {});
    this.#open.delete(this);
  }

  async #ask(words: Words): Promise<Reply> {
    if (this.#open.isClosed) throw new KvorumError("ERR", "the import has ended");
    const reply = this.#destination(words);
    this.#idle = Promise.allSettled([this.#idle, reply]).then(() => {});
    return reply;
  }
}

function orLost(reply: Reply): Reply {
  return reply === 0 ? lost : reply;
}
