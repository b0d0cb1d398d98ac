import { limits } from "../base/limits.ts";

/**
 * Allocates the buffers for received log entries. The entries that carry the parts of a large write share
 * blocks that double in size up to a maximum, which causes fewer garbage collections than one
 * buffer per entry.
 */
export class EntryBlocks {
  /** Weak, so that a block is freed with its last entry, and the next one starts small again. */
  #block: WeakRef<ArrayBufferLike> | undefined;
  #used = 0;
  readonly #blockBytesMax: number;

  constructor(blockBytesMax: number = limits.bulkBlockBytes) {
    this.#blockBytesMax = blockBytesMax;
  }

  /** Returns uninitialized memory that is never handed out again. */
  allocate(bytes: number): Buffer {
    if (bytes < limits.partBytes || bytes > this.#blockBytesMax / 4) return Buffer.allocUnsafe(bytes);
    let block = this.#block?.deref();
    if (block === undefined || this.#used + bytes > block.byteLength) {
      const doubled = Math.min(2 * (block?.byteLength ?? 0), this.#blockBytesMax);
      block = Buffer.allocUnsafeSlow(Math.max(bytes, doubled)).buffer;
      this.#block = new WeakRef(block);
      this.#used = 0;
    }
    this.#used += bytes;
    return Buffer.from(block, this.#used - bytes, bytes);
  }
}
