import { allocateBuffer } from "../base/memory/allocations.ts";

/** A reply buffer and its DataView. */
interface Output {
  readonly buffer: Buffer;
  readonly view: DataView;
}

function makeOutput(size: number): Output {
  const buffer = allocateBuffer(size);
  return { buffer, view: new DataView(buffer.buffer, buffer.byteOffset, size) };
}

/** The usual size of a reply buffer in Redis. INFO counts larger ones as expansions. */
const largeBytes = 16_384;

/** Pool of reply buffers shared by all connections of a server, in power-of-two size classes. */
export class OutputPool {
  /** The number of buffers above `largeBytes` that were taken, and that were returned. */
  largeTaken = 0;
  largeReturned = 0;
  readonly #spares: readonly Output[][] = Array.from({ length: sizeCount }, () => []);
  readonly #spareBytesMax: number;
  #spareBytes = 0;

  constructor(spareBytesMax: number) {
    this.#spareBytesMax = spareBytesMax;
  }

  /** Returns a buffer of at least `bytes` bytes, from the pool if possible. */
  take(bytes: number): Output {
    if (bytes > largeBytes) this.largeTaken++;
    const size = sizeFor(bytes);
    const spare = this.#spares[size]?.pop();
    if (spare === undefined) return makeOutput(size < sizeCount ? smallestBytes << size : bytes);
    this.#spareBytes -= spare.buffer.length;
    return spare;
  }

  give(output: Output): void {
    const { length } = output.buffer;
    if (length > largeBytes) this.largeReturned++;
    const spares = this.#spares[sizeFor(length)];
    // `length` is 0 if the writer never allocated a buffer.
    if (length === 0 || spares === undefined || this.#spareBytes + length > this.#spareBytesMax) return;
    this.#spareBytes += length;
    spares.push(output);
  }
}

/** Returns the smallest size class that holds `bytes` bytes: 0 for 2 KiB, 1 for 4 KiB, and so on. */
function sizeFor(bytes: number): number {
  return bytes <= smallestBytes ? 0 : 32 - Math.clz32((bytes - 1) >>> smallestBits);
}

const smallestBits = 11;
const smallestBytes: number = 1 << smallestBits;
/**
 * Number of pooled size classes, up to 256 KiB. Replies are flushed at 128 KiB, but the last one may exceed
 * that.
 */
const sizeCount = 8;
