import { assert } from "../../base/assert.ts";
import type { DiskFile } from "../../platform/disk/disk.ts";
import type { SnapshotMeta } from "./snapshot-file.ts";

/** A snapshot file that is kept open for a reader. It can be read to its end even if the snapshot is replaced meanwhile. */
export class HeldSnapshot {
  readonly meta: SnapshotMeta;
  /** File size in bytes. */
  readonly bytes: number;
  readonly #file: DiskFile;
  readonly #unpin: () => Promise<void>;
  /** Reads that must finish before the file is closed. */
  readonly #pendingReads = new Set<Promise<number>>();
  #isHeld = true;

  constructor(meta: SnapshotMeta, bytes: number, file: DiskFile, unpin: () => Promise<void>) {
    this.meta = meta;
    this.bytes = bytes;
    this.#file = file;
    this.#unpin = unpin;
  }

  /**
   * Reads `length` bytes, or fewer at the end of the file. Rejects with DiskError. If `into` is given, it
   * must hold at least `length` bytes; the result is then a view of it and nothing is allocated.
   */
  read(offset: number, length: number, into?: Buffer): Promise<Buffer> {
    assert(this.#isHeld, "a snapshot must not be read after release");
    const wanted = Math.max(0, Math.min(length, this.bytes - offset));
    const buffer = into ?? Buffer.allocUnsafe(wanted);
    const reading = this.#file.read(buffer, 0, wanted, offset);
    const forget = (): boolean => this.#pendingReads.delete(reading);
    this.#pendingReads.add(reading);
    reading.then(forget, forget);
    return reading.then((count) => buffer.subarray(0, count));
  }

  /** Index of the last log entry that the snapshot includes. */
  get index(): number {
    return this.meta.index;
  }

  /** Closes the file and allows it to be removed. */
  async release(): Promise<void> {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    await Promise.allSettled(this.#pendingReads);
    await this.#file.close();
    await this.#unpin();
  }
}
