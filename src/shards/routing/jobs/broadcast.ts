import type { Random } from "../../../platform/random.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { mergeReplies } from "../../../protocol/commands/merge-replies.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import type { Directory } from "../../directory.ts";
import { unknownSlots } from "../link-protocol.ts";
import { encodedReplies } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

interface Result {
  readonly reply: Buffer;
  /** The last slot that the reply covers. */
  last: number;
  /** The last slot of the shard in the map, when the job was last planned. */
  mappedLast: number;
}

/**
 * A command that every shard executes. Each also reports its last slot, so a shard that is missing from the map
 * shows as a gap. The command is complete when there is none.
 */
export class BroadcastJob extends Job {
  readonly #request: Buffer;
  readonly #command: Command;
  readonly #random: Random;
  /** The results by the first slot of their shard. */
  readonly #results = new Map<number, Result>();

  constructor(command: Command, request: Buffer, random: Random) {
    super();
    this.#request = request;
    this.#command = command;
    this.#random = random;
    this.requestBytes = request.length;
    this.isExclusive = true;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    // A read may have seen the keys that its shard gave up before it reported its slots, so all shards repeat it.
    if (!this.isWrite) this.#results.clear();
    for (const info of map) this.#allowForMerge(info);
    const covered = [...this.#results];
    return map
      .filter(({ first }) => !covered.some(([from, { last }]) => from <= first && first <= last))
      .map(({ shard, first, last: mappedLast }) => ({
        shard,
        request: this.#request,
        asksSlots: true,
        accept: (reply, last) => {
          if (last !== unknownSlots) this.#results.set(first, { reply, last, mappedLast });
          else if (!this.#concernsKeys) this.#results.set(first, { reply, last: mappedLast, mappedLast });
        },
      }));
  }

  /** False for scripts and functions, which also apply to the slots that a shard gains later. */
  get #concernsKeys(): boolean {
    return this.#command.group !== "scripting";
  }

  /** If a shard has taken over slots that no result covers, it must repeat a command on all keys. */
  #allowForMerge({ first, last }: ShardInfo): void {
    const result = this.#results.get(first);
    if (result === undefined) return;
    const hasGrown = last > result.mappedLast;
    result.mappedLast = last;
    if (!hasGrown || result.last >= last || this.#results.has(result.last + 1)) return;
    if (this.#concernsKeys) this.#results.delete(first);
    else result.last = last;
  }

  result(): Buffer | undefined {
    const replies: Buffer[] = [];
    for (let slot = 0; slot < slotCount;) {
      const result = this.#results.get(slot);
      if (result === undefined) return undefined;
      replies.push(result.reply);
      slot = result.last + 1;
    }
    return mergeReplies(encodedReplies, this.#command.sharding, replies, () => this.#random.uint32());
  }
}

/** WAIT or WAITAOF, at each shard that the client has written to. The reply has the lowest counts. */
export class WaitJob extends Job {
  readonly #request: Buffer;
  readonly #command: Command;
  readonly #directory: Directory;
  #missing: Set<number>;
  readonly #replies: Buffer[] = [];

  constructor(command: Command, request: Buffer, shards: Iterable<number>, directory: Directory) {
    super();
    this.#directory = directory;
    this.#command = command;
    this.#request = request;
    this.#missing = new Set(shards);
    this.mayBlock = true;
    this.isExclusive = true;
  }

  plan(): Part[] {
    this.#missing = new Set([...this.#missing].map((shard) => this.#directory.successorOf(shard)));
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
    return this.#missing.size > 0
      ? undefined
      : mergeReplies(encodedReplies, this.#command.sharding, this.#replies);
  }
}
