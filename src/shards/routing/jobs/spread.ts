import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { keySlot } from "../../../protocol/key-slot.ts";
import { ownerOf, type ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeAll } from "../link-protocol.ts";
import { arrayReply, elementsOf, integerReply, numberOf } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

const spreadCommands: ReadonlySet<string> = new Set(["mget", "del", "unlink", "exists", "touch"]);

/** Whether a command treats each of its keys on its own, so that it can be divided among shards. */
export function maySpread({ fullName }: Command): boolean {
  return spreadCommands.has(fullName);
}

/** MGET, or a command that counts keys. Each shard gets the command with its own keys. */
export class SpreadJob extends Job {
  /** The arguments before the keys: the command name, after SESSION ID and its numbers if it has them. */
  readonly #head: readonly Buffer[];
  readonly #keys: readonly Buffer[];
  /** The indexes of the keys that are still to be executed. */
  readonly #missing: Set<number>;
  /** The values by key index for MGET; undefined for a command that counts. */
  readonly #values: Buffer[] | undefined;
  #count = 0;

  constructor(args: Arguments, keyCount: number, returnsValues: boolean) {
    super();
    const words = args.copiesOf();
    this.#head = words.slice(0, -keyCount);
    this.#keys = words.slice(-keyCount);
    this.#missing = new Set(this.#keys.keys());
    this.#values = returnsValues ? new Array(keyCount) : undefined;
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
      request: encodeAll([...this.#head, ...indexes.map((index) => this.#keys[index]!)]),
      accept: (reply) => this.#accept(indexes, reply),
    }));
  }

  #accept(indexes: readonly number[], reply: Buffer): void {
    for (const index of indexes) this.#missing.delete(index);
    if (this.#values === undefined) this.#count += numberOf(reply);
    else for (const [i, value] of elementsOf(reply).entries()) this.#values[indexes[i]!] = value;
  }

  protected result(): Buffer | undefined {
    if (this.#missing.size > 0) return undefined;
    return this.#values === undefined ? integerReply(this.#count) : arrayReply(this.#values);
  }
}

/** The memory of the objects that the job holds for each key. */
const bytesPerKey = 128;
