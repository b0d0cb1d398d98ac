/**
 * The part of Buffer that the pure modules may use. Add a method when a module needs it: the main build, which has the
 * types of Node.js, verifies that it exists.
 */
interface Buffer extends Uint8Array<ArrayBufferLike> {
  subarray(start?: number, end?: number): Buffer;
  copy(target: Uint8Array, targetStart?: number, sourceStart?: number, sourceEnd?: number): number;
  equals(other: Uint8Array): boolean;
  compare(
    target: Uint8Array,
    targetStart?: number,
    targetEnd?: number,
    sourceStart?: number,
    sourceEnd?: number,
  ): -1 | 0 | 1;
  indexOf(value: number | string | Uint8Array, byteOffset?: number, encoding?: BufferEncoding): number;
  toString(encoding?: BufferEncoding, start?: number, end?: number): string;
  write(text: string, offset?: number, encoding?: BufferEncoding): number;
  readDoubleLE(offset: number): number;
  readUInt32BE(offset?: number): number;
  writeDoubleLE(value: number, offset: number): number;
  writeUInt32BE(value: number, offset?: number): number;
  writeUInt32LE(value: number, offset?: number): number;
  writeUIntLE(value: number, offset: number, byteLength: number): number;
  writeBigUInt64LE(value: bigint, offset?: number): number;
}

interface BufferConstructor {
  alloc(sizeBytes: number, fill?: number): Buffer;
  allocUnsafe(sizeBytes: number): Buffer;
  /** Never cut from Node.js' shared pool. */
  allocUnsafeSlow(sizeBytes: number): Buffer;
  from(text: string, encoding?: BufferEncoding): Buffer;
  from(bytes: Uint8Array | readonly number[]): Buffer;
  /** Shares the memory instead of copying it. */
  from(memory: ArrayBuffer): Buffer;
  of(...bytes: number[]): Buffer;
  concat(list: readonly Uint8Array[], totalLength?: number): Buffer;
  byteLength(text: string, encoding?: BufferEncoding): number;
}

declare const Buffer: BufferConstructor;

type BufferEncoding = "utf8" | "latin1" | "hex" | "base64" | "ascii";
