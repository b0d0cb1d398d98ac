import { Sha1, sha1Bytes } from "../../base/hash/sha1.ts";
import { viewOf } from "../../base/words.ts";
import type { Span } from "../storage/trees/item.ts";
import type { StringReader } from "../structures/strings/string-reader.ts";

/** Redis' object type codes, with which the digest of a value begins. */
export const objectTypes = { string: 0, list: 1, set: 2, zset: 3, hash: 4, module: 5, stream: 6 } as const;

/**
 * A running 20-byte SHA-1 digest. The `mix` methods depend on the order of inputs; the `add` methods do not.
 */
export class Digest {
  readonly #bytes: Buffer = Buffer.alloc(sha1Bytes);

  get text(): string {
    return this.#bytes.toString("hex");
  }

  clear(): void {
    this.#bytes.fill(0);
  }

  /** Mixes in a byte range, so that the result depends on the order of inputs. */
  mix(bytes: Buffer, from: number, to: number): void {
    this.#xor(bytes, from, to);
    sha1.digest(this.#bytes, 0, sha1Bytes, this.#bytes);
  }

  mixString(string: StringReader): void {
    sha1.digestInParts(string.length, (from, to) => string.bytes(from, to), hashed);
    this.#xorHashed();
    sha1.digest(this.#bytes, 0, sha1Bytes, this.#bytes);
  }

  mixSpan({ bytes, from, to }: Span): void {
    this.mix(bytes, from, to);
  }

  mixText(text: string): void {
    const bytes = Buffer.from(text, "latin1");
    this.mix(bytes, 0, bytes.length);
  }

  mixNumber(value: number): void {
    const bytes = Buffer.alloc(4);
    viewOf(bytes).setInt32(0, value);
    this.mix(bytes, 0, bytes.length);
  }

  /** XORs in the hash of a byte range, so that the result does not depend on the order of inputs. */
  addSpan({ bytes, from, to }: Span): void {
    this.#xor(bytes, from, to);
  }

  addText(text: string): void {
    this.#xor(Buffer.from(text, "latin1"), 0, text.length);
  }

  add(other: Digest): void {
    this.#xor(other.#bytes, 0, sha1Bytes);
  }

  #xor(bytes: Buffer, from: number, to: number): void {
    sha1.digest(bytes, from, to, hashed);
    this.#xorHashed();
  }

  #xorHashed(): void {
    for (let i = 0; i < sha1Bytes; i++) this.#bytes[i]! ^= hashed[i]!;
  }
}

const sha1 = new Sha1();
const hashed: Buffer = Buffer.alloc(sha1Bytes);
