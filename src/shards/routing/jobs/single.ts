import { crossSlot } from "../../../engine/executor/slot-check.ts";
import { ownerOf, type ShardInfo } from "../../../protocol/shard-map.ts";
import { Job, type Part } from "./job.ts";

/** The lowest and the highest slot of a command's keys. */
export interface Slots {
  readonly min: number;
  readonly max: number;
}

/** A command that one shard executes. It is its own only part. */
export class SingleJob extends Job implements Part {
  shard = 0;
  request: Buffer;
  from = 0;
  to: number | undefined;
  skipped = 0;
  isShareable = false;
  readonly min: number;
  readonly #max: number;
  #result: Buffer | undefined;

  constructor({ min, max }: Slots, request: Buffer) {
    super();
    this.min = min;
    this.#max = max;
    if (min === max) this.slot = min;
    this.request = request;
    this.requestBytes = request.length;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    const { shard, last } = ownerOf(map, this.min)!;
    this.shard = shard;
    if (this.#max <= last) return [this];
    this.fail(crossSlot);
    return [];
  }

  /** CROSSSLOT is final for a command that was routed by one slot, as a numbered write is. */
  override retriesAfter(refusal: string): boolean {
    return refusal !== crossSlot || this.min < this.#max;
  }

  accept(reply: Buffer): void {
    this.#result = reply;
  }

  protected result(): Buffer | undefined {
    return this.#result;
  }
}
