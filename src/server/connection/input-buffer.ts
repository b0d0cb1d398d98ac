import { limits } from "../../base/limits.ts";
import { allocateBuffer } from "../../base/memory/allocations.ts";

/** A client's unprocessed input: the range [start, end) of a buffer that grows and shrinks as needed. */
export class InputBuffer {
  bytes: Buffer = nothing;
  start = 0;
  end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** Size of the buffer. */
  get capacity(): number {
    return this.bytes.length;
  }

  /**
   * Appends bytes [from, to). `announced` is the command length declared in its header, or 0 if unknown.
   * Returns true if the buffer had to grow.
   */
  add(buffer: Buffer, from: number, to: number, announced: number): boolean {
    const length = this.length + to - from;
    const isGrowing = length > this.bytes.length;
    if (isGrowing) this.#moveTo(allocateBuffer(this.#capacityFor(length, announced)));
    else if (this.start + length > this.bytes.length) this.#moveTo(this.bytes);
    buffer.copy(this.bytes, this.end, from, to);
    this.end += to - from;
    return isGrowing;
  }

  /**
   * Discards the first `count` bytes; does nothing if the buffer was cleared meanwhile. The replication layer
   * may keep referencing the bytes of a large command, so the remainder then moves to a new buffer.
   */
  drop(count: number): void {
    if (this.length === 0) return;
    this.start += count;
    if (this.length === 0) this.clear();
    else if (
      count > limits.wholeArgumentBytesMax ||
      this.capacity > Math.max(4 * this.length, retainedCapacityMax)
    )
      this.#moveTo(allocateBuffer(Math.max(this.length, capacityMin)));
  }

  clear(): void {
    this.bytes = nothing;
    this.start = 0;
    this.end = 0;
  }

  #moveTo(target: Buffer): void {
    this.bytes.copy(target, 0, this.start, this.end);
    this.end = this.length;
    this.start = 0;
    this.bytes = target;
  }

  /**
   * Returns the next capacity. It at least doubles, so that a command of many arguments is copied in linear
   * time. Once an eighth of the declared length has arrived, it covers that length and a few more arguments.
   * For a large command it also covers the rest of the last read, which may hold the next commands.
   */
  #capacityFor(length: number, announced: number): number {
    const spare = announced > limits.wholeArgumentBytesMax ? limits.receiveBytes : capacityMin;
    const expected = announced >= length && announced <= length * 8 ? announced + spare : 0;
    const doubled = Math.min(this.bytes.length * 2, limits.commandBytesMax + limits.receiveBytes);
    return Math.max(length, expected, doubled, capacityMin);
  }
}

const nothing: Buffer = Buffer.alloc(0);
/** The minimum capacity. Most requests that are split across reads fit into it. */
const capacityMin = 1024;
/** A buffer up to this size does not shrink, so that a pipeline needs no new one for each read. */
const retainedCapacityMax = 3 * limits.receiveBytes;
