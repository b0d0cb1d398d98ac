import type { Random } from "../../../platform/random.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { arrayReply, bodyOf, elementsOf, integerReply, numberOf } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

/** Combines the replies of several shards. */
type Merge = (replies: readonly Buffer[]) => Buffer;

/**
 * A command that every shard executes. Each also reports its last slot, so a shard that is missing from the map
 * shows as a gap. The command is complete when there is none.
 */
export class BroadcastJob extends Job {
  readonly #request: Buffer;
  readonly #merge: Merge;
  /** The results by the first slot of their shard. */
  readonly #results = new Map<number, { readonly reply: Buffer; readonly last: number }>();

  constructor(command: Command, request: Buffer, random: Random) {
    super();
    this.#request = request;
    this.#merge = mergeOf(command, random);
    this.requestBytes = request.length;
    this.isExclusive = true;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    // A read may have seen the keys that its shard gave up before it reported its slots, so all shards repeat it.
    if (!this.isWrite) this.#results.clear();
    const covered = [...this.#results];
    return map
      .filter(({ first }) => !covered.some(([from, { last }]) => from <= first && first <= last))
      .map(({ shard, first }) => ({
        shard,
        request: this.#request,
        asksSlots: true,
        accept: (reply, last) => this.#results.set(first, { reply, last }),
      }));
  }

  protected result(): Buffer | undefined {
    const replies: Buffer[] = [];
    for (let slot = 0; slot < slotCount; ) {
      const result = this.#results.get(slot);
      if (result === undefined) return undefined;
      replies.push(result.reply);
      slot = result.last + 1;
    }
    return this.#merge(replies);
  }
}

/** WAIT or WAITAOF, at each shard that the client has written to. The reply has the lowest counts. */
export class WaitJob extends Job {
  readonly #request: Buffer;
  readonly #missing: Set<number>;
  readonly #replies: Buffer[] = [];

  constructor(request: Buffer, shards: Iterable<number>) {
    super();
    this.#request = request;
    this.#missing = new Set(shards);
    this.mayBlock = true;
    this.isExclusive = true;
  }

  plan(): Part[] {
    return [...this.#missing].map((shard) => ({
      shard,
      request: this.#request,
      accept: (reply) => {
        this.#missing.delete(shard);
        this.#replies.push(reply);
      },
    }));
  }

  protected result(): Buffer | undefined {
    return this.#missing.size > 0 ? undefined : minimum(this.#replies);
  }
}

function mergeOf({ fullName }: Command, random: Random): Merge {
  switch (fullName) {
    case "dbsize":
      return (replies) => integerReply(sum(replies));
    case "keys":
      return (replies) => arrayReply(replies.map(bodyOf), sum(replies));
    case "randomkey":
      return (replies) => {
        const keys = replies.filter((reply) => numberOf(reply) >= 0);
        return keys[random.uint32() % keys.length] ?? replies[0]!;
      };
    case "script|exists":
      return minimum;
    default:
      return (replies) => replies[0]!;
  }
}

function sum(replies: readonly Buffer[]): number {
  return replies.reduce((total, reply) => total + numberOf(reply), 0);
}

/** Returns the lowest of integer replies, or for arrays of integers the lowest at each position. */
function minimum(replies: readonly Buffer[]): Buffer {
  if (bodyOf(replies[0]!).length === 0) return integerReply(Math.min(...replies.map(numberOf)));
  const arrays = replies.map(elementsOf);
  return arrayReply(arrays[0]!.map((_, at) => minimum(arrays.map((elements) => elements[at]!))));
}
