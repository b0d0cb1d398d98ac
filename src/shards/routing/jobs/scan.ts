import type { Arguments } from "../../../protocol/arguments.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import { ownerOf, type ShardInfo } from "../../../protocol/shard-map.ts";
import { encodeAll } from "../link-protocol.ts";
import { arrayReply, bodyOf, elementsOf } from "../reply-frames.ts";
import { Job, type Part } from "./job.ts";

/** A shard's own cursors have 31 bits, and one more after a merge. */
const topBit = 2 ** 31;
/** Where the combined cursor has that bit, since the slot takes its place. */
const movedTopBit = slotCount * topBit;
/** Set for slot 1, whose cursors would otherwise look like those of slot 0. */
const slotOneBit = 2 * movedTopBit;

/** Combines a slot and a cursor of its shard. Those of slot 0 are unchanged, as in a cluster with one shard. */
function combine(slot: number, within: number): number {
  if (slot === 0) return within;
  return (
    slot * topBit + (within % topBit) + (within >= topBit ? movedTopBit : 0) + (slot === 1 ? slotOneBit : 0)
  );
}

function separate(cursor: number): [slot: number, within: number] {
  if (cursor < 2 * topBit) return [0, cursor];
  return [
    Math.floor(cursor / topBit) % slotCount,
    (cursor % topBit) + (cursor % slotOneBit >= movedTopBit ? topBit : 0),
  ];
}

/**
 * SCAN over all shards, in the order of their slots. When a shard is finished, the scan continues after the last
 * slot that it has at that time. A split moves only the upper slots of a shard, so the keys that it moves are still
 * to come. After a merge, the target restarts its part of the scan.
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
    const [slot, within] = cursor < 2 * slotOneBit ? separate(cursor) : [slotCount - 1, undefined];
    this.#slot = slot;
    if (within !== undefined) words[1] = Buffer.from(String(within));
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
    const next = String(combine(slot, within));
    this.#result = arrayReply([Buffer.from(`$${next.length}\r\n${next}\r\n`), keys!]);
  }

  protected result(): Buffer | undefined {
    return this.#result;
  }
}
