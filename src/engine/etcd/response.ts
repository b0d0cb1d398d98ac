import { limits } from "../../base/limits.ts";
import { writeU48 } from "../../base/numbers.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { ResponseTooLarge } from "./fault.ts";

/**
 * Builds the reply of an ETCD command: the store's revision in 6 bytes, then the response without its header.
 * A large response is kept in parts of about `limits.etcdPartOfResponseBytes`, so it is never copied as a
 * whole, and each part can be freed as soon as it is sent.
 */
export class ResponseWriter extends ProtobufWriter {
  /** The size at which `checkSize` throws. */
  bytesMax = 0;
  /** The revision at which a read began, which its header reports even if writes ran between its slices. */
  revision: number | undefined;
  /** The finished parts, which precede `buffer`. */
  #parts: Buffer[] = [];
  #partsBytes = 0;
  /** Whether the finished parts are only counted, because no client waits for the reply. */
  #isMuted = false;

  /** Starts a new response. */
  open(bytesMax: number, isMuted: boolean): this {
    this.bytesMax = bytesMax;
    this.revision = undefined;
    this.#isMuted = isMuted;
    this.restart();
    return this;
  }

  /** Discards the fields written so far. */
  restart(): void {
    if (this.#partsBytes > 0) this.#parts = [];
    this.#partsBytes = 0;
    this.clear();
    this.raw(noRevision);
  }

  /** The number of bytes written so far. */
  get size(): number {
    return this.#partsBytes + this.length;
  }

  /** Throws ResponseTooLarge if the response exceeds `bytesMax`. Call it between fields, after each key. */
  checkSize(): void {
    if (this.size > this.bytesMax) throw new ResponseTooLarge(this.bytesMax);
    if (this.length < limits.etcdPartOfResponseBytes) return;
    this.#partsBytes += this.length;
    if (this.#isMuted) this.clear();
    else this.#parts.push(this.take());
  }

  /** Returns a copy of the bytes after offset `start`, or undefined if some of them are in a finished part. */
  copyFrom(start: number): Buffer | undefined {
    if (start < this.#partsBytes) return undefined;
    return Buffer.from(this.buffer.subarray(start - this.#partsBytes, this.length));
  }

  override begin(field: number): number {
    return this.#partsBytes + super.begin(field);
  }

  override end(begin: number): void {
    if (begin > this.#partsBytes) {
      super.end(begin - this.#partsBytes);
      return;
    }
    // The byte that `begin` reserved for the length is in a finished part. Replace it with a part of its own.
    const length = varintOf(this.size - begin);
    this.#partsBytes += length.length - 1;
    if (this.#isMuted) return;
    let index = 0;
    let at = begin - 1;
    for (; at >= this.#parts[index]!.length; index++) at -= this.#parts[index]!.length;
    const part = this.#parts[index]!;
    this.#parts.splice(index, 1, part.subarray(0, at), length, part.subarray(at + 1));
  }

  /** Writes the response to `out` as one bulk string. */
  reply(out: ReplyWriter, revision: number): void {
    writeU48(this.#parts[0] ?? this.buffer, 0, revision);
    if (this.#partsBytes === 0) out.bulk(this.buffer, 0, this.length);
    else out.bulkOfParts([...this.#parts, this.take()]);
  }

  /** Frees the memory of a large response. */
  release(): void {
    if (this.#partsBytes > 0) this.restart();
    if (this.buffer.length > retainedBytesMax) this.buffer = Buffer.allocUnsafeSlow(1024);
  }
}

function varintOf(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest > 0x7f; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return Buffer.from([...bytes, rest]);
}

const noRevision: Buffer = Buffer.alloc(6);
/** Maximum size in bytes of a buffer that is retained for the next response. */
const retainedBytesMax = 4_194_304;
