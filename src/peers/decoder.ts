import { allocatePooled } from "../base/memory/allocations.ts";
import { readU32 } from "../base/numbers.ts";
import { reached } from "../base/reached.ts";
import { crc32 } from "../platform/crc32.ts";
import { type FrameKind, frameKinds, headBytes } from "./codec.ts";
import { EntryBlocks } from "./entry-blocks.ts";
import { CorruptFrameError, FieldReader } from "./fields.ts";
import type { Ends } from "./layouts.ts";
import type { PeerMessage } from "./message.ts";

/**
 * Streaming decoder for the messages in one direction of a connection. Accepts arbitrarily split input and
 * keeps no reference to it. Buffers at most one frame.
 */
export class PeerDecoder {
  /**
   * Describes why the stream is corrupt, in which case the caller must close the connection. Undefined while
   * it is intact.
   */
  damage: string | undefined;
  /** The group tag of the current frame. See `groupTagOf`. */
  groupTag = 0;
  readonly #ends: Ends;
  readonly #onMessage: (message: PeerMessage) => void;
  /** Buffer for a partially received frame header. */
  readonly #head: Buffer = Buffer.alloc(headBytes);
  readonly #entryBlocks: EntryBlocks;
  #headLength = 0;
  /** The frame being decoded, once its header is complete. */
  #kind: FrameKind | undefined;
  #length = 0;
  #crc = 0;
  #body: Buffer | undefined;
  #bodyLength = 0;

  /** `take` is called for each message, in order, during `push`. */
  constructor(ends: Ends, take: (message: PeerMessage) => void, entryBlockBytesMax?: number) {
    this.#entryBlocks = new EntryBlocks(entryBlockBytesMax);
    this.#ends = ends;
    this.#onMessage = take;
  }

  /** Whether a part of a frame's body has been received. */
  get hasPartialBody(): boolean {
    return this.#body !== undefined;
  }

  /** Feeds bytes[0, end) to the decoder. Returns false if the stream is corrupt; `damage` has the reason. */
  push(bytes: Buffer, end: number = bytes.length): boolean {
    if (this.damage !== undefined) return false;
    try {
      for (let at = 0; at < end || this.#isEmptyFrame();)
        at = this.#kind === undefined ? this.#pushHead(bytes, at, end) : this.#pushBody(bytes, at, end);
    } catch (error) {
      if (!(error instanceof CorruptFrameError)) throw error;
      reached("damaged-frame");
      this.#body = undefined;
      this.damage = this.#kind === undefined ? error.message : `${this.#kind.name}: ${error.message}`;
    }
    return this.damage === undefined;
  }

  /** Whether the current frame has no body, and so is already complete. */
  #isEmptyFrame(): boolean {
    return this.#kind !== undefined && this.#length === 0;
  }

  /** Consumes header bytes. Returns the offset of the first unconsumed byte. */
  #pushHead(bytes: Buffer, at: number, end: number): number {
    if (this.#headLength === 0 && end - at >= headBytes) {
      this.#readHead(bytes, at);
      return at + headBytes;
    }
    const count = Math.min(headBytes - this.#headLength, end - at);
    bytes.copy(this.#head, this.#headLength, at, at + count);
    this.#headLength += count;
    if (this.#headLength === headBytes) {
      this.#headLength = 0;
      this.#readHead(this.#head, 0);
    }
    return at + count;
  }

  #readHead(bytes: Buffer, at: number): void {
    const end = at + headBytes;
    if (crc32(bytes, at + 4, end) !== readU32(bytes, at))
      throw new CorruptFrameError("the frame header has a wrong checksum");
    this.groupTag = bytes[at + 13]! | (bytes[at + 14]! << 8);
    const number = bytes[at + 12]!;
    const kind = frameKinds[number];
    if (kind === undefined) throw new CorruptFrameError(`frames of kind ${number} are unknown`);
    this.#length = readU32(bytes, at + 4);
    this.#crc = readU32(bytes, at + 8);
    this.#kind = kind;
    if (this.#length < kind.bytesMin || this.#length > kind.bytesMax)
      throw new CorruptFrameError(`invalid length ${this.#length}`);
  }

  /** Consumes body bytes. Returns the offset of the first unconsumed byte. */
  #pushBody(bytes: Buffer, at: number, end: number): number {
    const { hasPayload, name } = this.#kind!;
    if (this.#body === undefined && !hasPayload && end - at >= this.#length) {
      this.#decode(bytes, at);
      return at + this.#length;
    }
    this.#body ??=
      name === "appendEntries" ? this.#entryBlocks.allocate(this.#length) : allocatePooled(this.#length);
    const count = Math.min(this.#length - this.#bodyLength, end - at);
    bytes.copy(this.#body, this.#bodyLength, at, at + count);
    this.#bodyLength += count;
    if (this.#bodyLength === this.#length) this.#decode(this.#body, 0);
    return at + count;
  }

  #decode(bytes: Buffer, at: number): void {
    const end = at + this.#length;
    if (crc32(bytes, at, end) !== this.#crc) throw new CorruptFrameError("its body has a wrong checksum");
    reader.begin(bytes, at, end);
    const message = this.#kind!.read(reader, this.#ends);
    if (reader.left > 0) throw new CorruptFrameError(`${reader.left} bytes too many`);
    this.#kind = undefined;
    this.#body = undefined;
    this.#bodyLength = 0;
    this.#onMessage(message);
  }
}

const reader = new FieldReader();
