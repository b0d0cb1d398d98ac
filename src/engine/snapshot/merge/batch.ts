import { limits } from "../../../base/limits.ts";
import { allocateBuffer } from "../../../base/memory/allocations.ts";
import { writeU32 } from "../../../base/numbers.ts";
import type { ShardLocation } from "../../../protocol/shard-map.ts";
import type { Ownership } from "../../state/shard/ownership.ts";
import type { SlotRange } from "../../state/shard/session-slots.ts";

/**
 * A batch carries data from the source of a merge to its target, which applies it atomically. It consists of the
 * source's revision as an f64, followed by operations. Each has a u8 type, a u32 length and a body. Records, items
 * and sessions have the format of snapshots (../chunk.ts), and all times are in the target's cluster time.
 */
export const operations = {
  /**
   * A record that replaces its key. A large collection starts empty. Under an LRU or LFU policy, a u8 (1 for LFU) and a u32
   * follow: the key's counter, or its idle time in units of `idleUnitMs`.
   */
  put: 1,
  /** The record of a large collection that keeps its items. */
  update: 2,
  /** A key to delete. */
  delete: 3,
  /** u32 items that the collection must have, u32 rank, u32 items to remove, u32 key length, key, items to insert. */
  splice: 4,
  /** A session, and the name of its owner. */
  session: 5,
  /** u8 whether SCRIPT LOAD has cached the script, its digest in 40 hexadecimal digits, its source. */
  script: 6,
  /** A `FinalState` as JSON. It is the last operation of a merge. */
  finish: 7,
} as const;

export const batchHeaderBytes = 8;
export const operationHeaderBytes = 5;
export const spliceHeaderBytes = 16;
export const accessBytes = 5;
export const idleUnitMs = 16;

/** The state of the frozen source. */
export interface FinalState {
  readonly ownership: Ownership;
  readonly locations: readonly ShardLocation[];
  /** The IDs of all sessions, each with the slots to which an earlier merge has restricted it. */
  readonly sessions: readonly (readonly [id: number, slots?: SlotRange])[];
}

/** A batch is complete at this size, so that a further operation of ordinary size fits in the same log entry. */
const batchBytes = limits.mergePartBytes - 4 * limits.smallCollectionBytesMax;

export class BatchWriter {
  bytes: Buffer = allocateBuffer(limits.mergePartBytes);
  end: number = batchHeaderBytes;
  /** Work that the size of the batch does not show, as an equivalent number of bytes. */
  extraCost = 0;
  #bodyAt = 0;

  get isEmpty(): boolean {
    return this.end === batchHeaderBytes;
  }

  get isFull(): boolean {
    return this.end + this.extraCost >= batchBytes;
  }

  /** Starts an operation with an empty body. */
  begin(type: number): void {
    this.#bodyAt = this.end + operationHeaderBytes;
    const at = this.extend(operationHeaderBytes);
    this.bytes[at] = type;
  }

  /** Adds `length` bytes to the operation, and returns their offset. May replace `bytes`. */
  extend(length: number): number {
    const at = this.end;
    this.end += length;
    if (this.end > this.bytes.length) {
      const before = this.bytes;
      this.bytes = allocateBuffer(this.end + limits.mergePartBytes);
      before.copy(this.bytes, 0, 0, at);
    }
    writeU32(this.bytes, this.#bodyAt - 4, this.end - this.#bodyAt);
    return at;
  }

  /** Copies bytes to the end of the operation, and returns their offset. */
  append(bytes: Buffer, from: number = 0, to: number = bytes.length): number {
    const at = this.extend(to - from);
    bytes.copy(this.bytes, at, from, to);
    return at;
  }

  /** Returns the batch, and starts the next one. */
  take(revision: number): Buffer {
    const batch = this.bytes.subarray(0, this.end);
    batch.writeDoubleLE(revision, 0);
    this.bytes = allocateBuffer(limits.mergePartBytes);
    this.end = batchHeaderBytes;
    this.extraCost = 0;
    return batch;
  }
}
