import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { type KeyedReply, mergeByKeys } from "../../../protocol/commands/merge-replies.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import { ownerOf, type ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeAll } from "../link-protocol.ts";
import { encodedReplies } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

/** A command that is divided by keys, such as MGET. Each shard gets the command with its own keys. */
export class SpreadJob extends Job {
  /** The arguments before the keys: the command name, after SESSION ID and its numbers if it has them. */
  readonly #head: readonly Buffer[];
  readonly #keys: readonly Buffer[];
  /** The arguments after the keys, which every shard gets. */
  readonly #tail: readonly Buffer[];
  /** The indexes of the keys that are still to be executed. */
  readonly #missing: Set<number>;
  readonly #command: Command;
  readonly #replies: KeyedReply<Buffer>[] = [];

  constructor(command: Command, args: Arguments, keyCount: number, tailCount: number = 0) {
    super();
    const words = args.copiesOf();
    this.#tail = words.splice(words.length - tailCount);
    this.#keys = words.splice(-keyCount);
    this.#head = words;
    this.#missing = new Set(this.#keys.keys());
    this.#command = command;
    this.requestBytes = args.to - args.from + keyCount * bytesPerKey;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    const byShard = new Map<number, number[]>();
    for (const index of this.#missing) {
      const { shard } = ownerOf(map, keySlot(this.#keys[index]!))!;
      if (byShard.get(shard)?.push(index) === undefined) byShard.set(shard, [index]);
    }
    return [...byShard].map(([shard, indexes]) => ({
      shard,
      request: encodeAll([...this.#head, ...indexes.map((index) => this.#keys[index]!), ...this.#tail]),
      accept: (reply) => this.#accept(indexes, reply),
    }));
  }

  #accept(indexes: readonly number[], reply: Buffer): void {
    for (const index of indexes) this.#missing.delete(index);
    this.#replies.push({ indexes, reply });
  }

  protected result(): Buffer | undefined {
    return this.#missing.size > 0 ? undefined : this.merge(this.#replies);
  }

  protected merge(replies: readonly KeyedReply<Buffer>[]): Buffer {
    return mergeByKeys(encodedReplies, this.#command.sharding, replies);
  }
}

/** The memory of the objects that the job holds for each key. */
const bytesPerKey = 128;
