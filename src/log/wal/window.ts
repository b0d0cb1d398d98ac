import { limits } from "../../base/limits.ts";
import type { DiskFile } from "../../platform/disk/disk.ts";

/**
 * A forward-sliding read buffer over a file. It has a fixed size and only grows while a single record needs
 * more.
 *
 *     file   ……………|##############|………………
 *                  ^position      ^position + length
 */
export class Window {
  bytes: Buffer = emptyBuffer;
  /** File offset of the first buffered byte. */
  position = 0;
  /** Number of valid bytes in the buffer. */
  length = 0;
  readonly #file: DiskFile;
  readonly #chunkBytes: number;
  readonly #isShared: boolean;

  /**
   * Set `isShared` if the caller keeps views of the bytes. A new buffer is then allocated each time the
   * window moves.
   */
  constructor(file: DiskFile, chunkBytes: number = limits.logReadBytes, isShared = false) {
    this.#file = file;
    this.#chunkBytes = chunkBytes;
    this.#isShared = isShared;
  }

  has(position: number, length: number): boolean {
    return position >= this.position && position + length <= this.position + this.length;
  }

  /**
   * Reads the next chunk of the requested range into the window, plus as much read-ahead as fits. A long
   * range needs several calls. Stops at the end of the file.
   */
  async load(position: number, length: number): Promise<void> {
    const fits = position >= this.position && position + length <= this.position + this.bytes.length;
    if (!fits) this.#move(position, Math.max(length, this.#chunkBytes));
    const at = this.length;
    const bytes = Math.min(this.bytes.length - at, this.#chunkBytes);
    this.length += await this.#file.read(this.bytes, at, bytes, this.position + at);
  }

  /** Moves the window to file offset `position`, with a capacity of `size` bytes. */
  #move(position: number, size: number): void {
    const canReuse = this.bytes.length === size && !this.#isShared;
    const into = canReuse ? this.bytes : Buffer.allocUnsafeSlow(size);
    const kept = this.has(position, 1) ? this.position + this.length - position : 0;
    const from = position - this.position;
    if (kept > 0) this.bytes.copy(into, 0, from, from + kept);
    this.bytes = into;
    this.position = position;
    this.length = kept;
  }
}

const emptyBuffer = Buffer.alloc(0);
