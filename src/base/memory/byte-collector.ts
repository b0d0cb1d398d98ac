/**
 * Collects the chunks of a message in one growing buffer. A list of buffers would cost about 100 bytes per
 * chunk, even for one-byte chunks.
 */
export class ByteCollector {
  length = 0;
  #buffer: Buffer = none;

  /** Appends a copy of bytes[from, to). */
  add(bytes: Buffer, from: number = 0, to: number = bytes.length): void {
    const length = this.length + to - from;
    if (length > this.#buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(length, 2 * this.#buffer.length));
      this.#buffer.copy(grown, 0, 0, this.length);
      this.#buffer = grown;
    }
    bytes.copy(this.#buffer, this.length, from, to);
    this.length = length;
  }

  /** Returns all bytes, and empties the collector. */
  take(): Buffer {
    const bytes = this.#buffer.subarray(0, this.length);
    this.clear();
    return bytes;
  }

  clear(): void {
    this.#buffer = none;
    this.length = 0;
  }
}

const none: Buffer = Buffer.alloc(0);
