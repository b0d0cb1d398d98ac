import { viewOf } from "../words.ts";

/** Reusable SHA-1 hasher. Suitable for detecting accidental differences, but not for security. */
export class Sha1 {
  readonly #state = new Int32Array(5);
  readonly #words = new Int32Array(80);
  readonly #last: Buffer = Buffer.alloc(2 * blockBytes);

  /** Writes the 20-byte digest of bytes[from, to) to `into`, which may be the same buffer. */
  digest(bytes: Buffer, from: number, to: number, into: Buffer): void {
    this.#state.set(start);
    this.#finish(bytes, from, to, to - from, into);
  }

  /** Like `digest`, for an input that is not contiguous. `read` returns a range of it. */
  digestInParts(length: number, read: (from: number, to: number) => Buffer, into: Buffer): void {
    this.#state.set(start);
    let at = 0;
    for (; length - at > partBytes; at += partBytes) {
      const view = viewOf(read(at, at + partBytes));
      for (let block = 0; block < partBytes; block += blockBytes) this.#mix(view, block);
    }
    this.#finish(read(at, length), 0, length - at, length, into);
  }

  /** Hashes the last part of an input of `length` bytes. */
  #finish(bytes: Buffer, from: number, to: number, length: number, into: Buffer): void {
    const view = viewOf(bytes);
    let at = from;
    for (; to - at >= blockBytes; at += blockBytes) this.#mix(view, at);
    const last = this.#last;
    const rest = bytes.copy(last, 0, at, to);
    const end = rest + 9 > blockBytes ? 2 * blockBytes : blockBytes;
    last.fill(0, rest, end);
    last[rest] = 0x80;
    const bits = length * 8;
    const lastView = viewOf(last);
    lastView.setUint32(end - 8, Math.floor(bits / 2 ** 32));
    lastView.setUint32(end - 4, bits);
    for (let block = 0; block < end; block += blockBytes) this.#mix(lastView, block);
    for (const [i, word] of this.#state.entries()) viewOf(into).setInt32(4 * i, word);
  }

  #mix(view: DataView, at: number): void {
    const words = this.#words;
    for (let i = 0; i < 16; i++) words[i] = view.getInt32(at + 4 * i);
    for (let i = 16; i < 80; i++) {
      words[i] = rotateLeft(words[i - 3]! ^ words[i - 8]! ^ words[i - 14]! ^ words[i - 16]!, 1);
    }
    const state = this.#state;
    let a = state[0]!;
    let b = state[1]!;
    let c = state[2]!;
    let d = state[3]!;
    let e = state[4]!;
    for (let i = 0; i < 80; i++) {
      let mixed: number;
      if (i < 20) mixed = ((b & c) | (~b & d)) + 0x5a827999;
      else if (i < 40) mixed = (b ^ c ^ d) + 0x6ed9eba1;
      else if (i < 60) mixed = ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc;
      else mixed = (b ^ c ^ d) + 0xca62c1d6;
      const next = (rotateLeft(a, 5) + mixed + e + words[i]!) | 0;
      e = d;
      d = c;
      c = rotateLeft(b, 30);
      b = a;
      a = next;
    }
    state[0]! += a;
    state[1]! += b;
    state[2]! += c;
    state[3]! += d;
    state[4]! += e;
  }
}

function rotateLeft(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

export const sha1Bytes = 20;
const blockBytes = 64;
const partBytes = 512 * blockBytes;
const start: readonly number[] = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0];
