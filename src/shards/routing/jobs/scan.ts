import type { Arguments } from "../../../protocol/arguments.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import { ownerOf, type ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeAll } from "../link-protocol.ts";
import { arrayReply, bodyOf, elementsOf } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

/** A shard's own cursors are below this number. */
const cursorsPerShard = 2 ** 31;

/**
 * SCAN over all shards, in the order of their slots. The cursor is `slot * 2^31 + cursor of the slot's shard`.
 * When a shard is finished, the scan continues after the last slot that it has at that time. A split moves only
 * the upper slots of a shard, so the keys that it moves are still to come.
 */
export class ScanJob extends Job {
  readonly #slot: number;
  readonly #request: Buffer;
  #result: Buffer | undefined;

  constructor(args: Arguments) {
    super();
    const words = args.copiesOf();
    const cursor = /^\d+$/.test(args.text(1)) ? Number(args.text(1)) : Number.NaN;
    // Any other cursor is passed on unchanged, and gets the usual error or an empty result.
    const isOwn = cursor < slotCount * cursorsPerShard;
    this.#slot = isOwn ? Math.floor(cursor / cursorsPerShard) : slotCount - 1;
    if (isOwn) words[1] = Buffer.from(String(cursor % cursorsPerShard));
    this.#request = encodeAll(words);
    this.requestBytes = this.#request.length;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    const { shard } = ownerOf(map, this.#slot)!;
    return [
      { shard, request: this.#request, asksSlots: true, accept: (reply, last) => this.#accept(reply, last) },
    ];
  }

  #accept(reply: Buffer, last: number): void {
    if (this.#slot > last) return;
    const [cursor, keys] = elementsOf(reply);
    const within = Number(bodyOf(cursor!).toString("latin1"));
    const slot = within === 0 ? (last + 1) % slotCount : this.#slot;
    const next = String(slot * cursorsPerShard + within);
    this.#result = arrayReply([Buffer.from(`$${next.length}\r\n${next}\r\n`), keys!]);
  }

  protected result(): Buffer | undefined {
    return this.#result;
  }
}
