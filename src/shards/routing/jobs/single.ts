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
  skipped = 0;
  readonly #min: number;
  readonly #max: number;
  #result: Buffer | undefined;

  constructor({ min, max }: Slots, request: Buffer) {
    super();
    this.#min = min;
    this.#max = max;
    this.request = request;
    this.requestBytes = request.length;
  }

  plan(map: readonly ShardInfo[]): Part[] {
    const { shard, last } = ownerOf(map, this.#min)!;
    this.shard = shard;
    if (this.#max <= last) return [this];
    this.fail(crossSlot);
    return [];
  }

  /** A script can return any error after it has written, so only one that fits the command's keys counts. */
  override isRefusal(error: string): boolean {
    if (error.startsWith("MOVED ")) return error.startsWith(`MOVED ${this.#min} `);
    return error === crossSlot ? this.#min < this.#max : super.isRefusal(error);
  }

  accept(reply: Buffer): void {
    this.#result = reply;
  }

  protected result(): Buffer | undefined {
    return this.#result;
  }
}
