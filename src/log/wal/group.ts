import { limits } from "../../base/limits.ts";
import type { Entry } from "../../raft/types.ts";
import { masked, maskFor } from "./blank.ts";
import { recordBytes, recordHeaderBytes, type StoredPayload, tailOf, writeHeader } from "./record.ts";

/**
 * Collects the records of one vectored write (group commit). Headers, trailers and short payloads are copied
 * into a reused staging buffer. A long payload is passed as a separate buffer without copying.
 *
 *     parts   [header payload tail header][long payload][tail header payload tail]
 */
export class RecordGroup {
  bytes = 0;
  records = 0;

  #parts: Buffer[] = [];
  readonly #staging = Buffer.allocUnsafeSlow(limits.logStagingBytes);
  /** Start and end offsets of the range of the staging buffer that is being filled. */
  #partStart = 0;
  #partEnd = 0;
  #position = 0;
  #durable = 0;
  #salt = 0;

  /**
   * Starts a new write at file offset `position`. `durable`, the highest synced sequence number, is stored in
   * each record header. `salt` is the segment's checksum seed.
   */
  begin(position: number, durable: number, salt: number): void {
    this.#parts = [];
    this.bytes = 0;
    this.records = 0;
    this.#partStart = 0;
    this.#partEnd = 0;
    this.#position = position;
    this.#durable = durable;
    this.#salt = salt;
  }

  /** Whether a record with a payload of this length fits into this write. The first record always does. */
  canFit(payloadLength: number): boolean {
    if (this.records === 0) return true;
    const bytes = recordBytes(payloadLength);
    const staged = payloadLength <= limits.logCopyBytesMax ? bytes : bytes - payloadLength;
    return (
      this.bytes + bytes <= limits.logGroupBytesMax &&
      this.#partEnd + staged <= limits.logStagingBytes &&
      this.#parts.length + 3 <= limits.logGroupPartsMax
    );
  }

  add(entry: Entry, sequence: number): void {
    const stored = this.#store(entry.payload);
    const { length } = stored.bytes;
    writeHeader(this.#staging, this.#partEnd, entry, stored, sequence, this.#durable, this.#salt);
    this.#partEnd += recordHeaderBytes;
    if (length <= limits.logCopyBytesMax) this.#stage(stored.bytes);
    else this.#part(stored.bytes);
    this.#stage(tailOf(length));
    this.bytes += recordBytes(length);
    this.records++;
  }

  /** Returns the buffers to write. */
  finish(): readonly Buffer[] {
    this.#endPart();
    return this.#parts;
  }

  /** Drops the references to the written payloads, each of which may be part of a far larger buffer. */
  release(): void {
    this.#parts = [];
  }

  #store(payload: Buffer): StoredPayload {
    const mask = maskFor(payload, this.#position + this.bytes + recordHeaderBytes);
    return { bytes: mask === 0 ? payload : masked(payload, mask), mask };
  }

  #stage(bytes: Buffer): void {
    this.#staging.set(bytes, this.#partEnd);
    this.#partEnd += bytes.length;
  }

  #part(bytes: Buffer): void {
    this.#endPart();
    this.#parts.push(bytes);
  }

  #endPart(): void {
    if (this.#partEnd === this.#partStart) return;
    this.#parts.push(this.#staging.subarray(this.#partStart, this.#partEnd));
    this.#partStart = this.#partEnd;
  }
}
