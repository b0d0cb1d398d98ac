import { allocateBuffer } from "./allocations.ts";

/** A buffer and its DataView. */
export interface PooledBuffer {
  readonly buffer: Buffer;
  readonly view: DataView;
}

function allocate(size: number): PooledBuffer {
  const buffer = allocateBuffer(size);
  return { buffer, view: new DataView(buffer.buffer, buffer.byteOffset, size) };
}

/** The usual size of a reply buffer in Redis. INFO counts larger ones as expansions. */
const largeBytes = 16_384;
/**
 * A larger buffer has its exact size and is not reused, because rounding it up would waste much of a client's memory.
 * Replies are flushed at 128 KiB, although the last one may exceed that.
 */
const pooledBytesMax = 262_144;

/**
 * Spare buffers in power-of-two size classes, shared by all connections of a server. Reusing them avoids the
 * full garbage collection that V8 starts after every 64 MiB of new buffers.
 */
export class BufferPool {
  /** The number of buffers above `largeBytes` that were taken, and that were returned. */
  largeTaken = 0;
  largeReturned = 0;
  readonly #spares: readonly PooledBuffer[][] = Array.from({ length: sizeFor(pooledBytesMax) + 1 }, () => []);
  readonly #spareBytesMax: number;
  #spareBytes = 0;

  constructor(spareBytesMax: number) {
    this.#spareBytesMax = spareBytesMax;
  }

  /** The total size of the spare buffers. */
  get spareBytes(): number {
    return this.#spareBytes;
  }

  /** Returns an uninitialized buffer of at least `bytes` bytes, from the pool if possible. */
  take(bytes: number): PooledBuffer {
    if (bytes > largeBytes) this.largeTaken++;
    const size = sizeFor(bytes);
    const spare = this.#spares[size]?.pop();
    if (spare === undefined) return allocate(size < this.#spares.length ? smallestBytes << size : bytes);
    this.#spareBytes -= spare.buffer.length;
    return spare;
  }

  /** Returns a buffer from `take` to the pool. Its bytes must not be read or written afterwards. */
  give(pooled: PooledBuffer): void {
    const { length } = pooled.buffer;
    if (length > largeBytes) this.largeReturned++;
    const spares = this.#spares[sizeFor(length)];
    // `length` is 0 if the owner never took a buffer.
    if (length === 0 || spares === undefined || this.#spareBytes + length > this.#spareBytesMax) return;
    this.#spareBytes += length;
    spares.push(pooled);
  }

  /** Leaves all spare buffers to the garbage collector. */
  dropSpares(): void {
    if (this.#spareBytes === 0) return;
    for (const spares of this.#spares) spares.length = 0;
    this.#spareBytes = 0;
  }
}

/** Returns the smallest size class that holds `bytes` bytes: 0 for 2 KiB, 1 for 4 KiB, and so on. */
function sizeFor(bytes: number): number {
  return bytes <= smallestBytes ? 0 : 32 - Math.clz32((bytes - 1) >>> smallestBits);
}

const smallestBits = 11;
const smallestBytes: number = 1 << smallestBits;
