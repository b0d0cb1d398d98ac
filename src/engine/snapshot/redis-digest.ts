import { Sha1, sha1Bytes } from "../../base/hash/sha1.ts";
import { formatShortest } from "../../base/math/double.ts";
import { StreamId } from "../../base/stream-id.ts";
import { viewOf } from "../../base/words.ts";
import type { State } from "../state/state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, deadlineOf, keyLength, keyStart } from "../storage/memory/record.ts";
import { kinds, typeOf } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import { Hash } from "../structures/collections/hash.ts";
import { List } from "../structures/collections/list.ts";
import { MemberSet } from "../structures/collections/member-set.ts";
import { SortedSet } from "../structures/collections/sorted-set.ts";
import { EntryText } from "../structures/streams/block.ts";
import { EntryWalk } from "../structures/streams/entry-walk.ts";
import { Stream } from "../structures/streams/stream.ts";
import { openString, type StringReader } from "../structures/strings/string-reader.ts";

/**
 * The digest of all keys in hex, as Redis 7.2's DEBUG DIGEST computes it, so that a copy can be compared with
 * its source. Blocks while it reads every key.
 */
export function datasetDigest({ keyspaces }: State): string {
  const all = new Digest();
  const one = new Digest();
  for (const [db, keyspace] of keyspaces.entries()) {
    if (keyspace.count() === 0) continue;
    all.mixNumber(db);
    keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
      if (!keyspace.isLive(handle)) return;
      one.clear();
      const start = keyStart(keyspace.arena, handle);
      one.mix(bytesOf(keyspace.arena, handle), start, start + keyLength(keyspace.arena, handle));
      mixValue(one, keyspace, handle);
      all.add(one);
    });
  }
  return all.text;
}

/** Returns the digest of one value, as DEBUG DIGEST-VALUE does. `handle` is 0 if the key does not exist. */
export function valueDigest(keyspace: Keyspace, handle: number): string {
  const digest = new Digest();
  if (handle !== 0) mixValue(digest, keyspace, handle);
  return digest.text;
}

function mixValue(digest: Digest, keyspace: Keyspace, handle: number): void {
  const { arena } = keyspace;
  const kind = typeOf(arena, handle);
  digest.mixNumber(typeNumbers[kind]!);
  if (kind === kinds.list) {
    list.elements.openRecord(keyspace, handle);
    list.elements.seekRank(0);
    for (let left = list.count; left > 0; left--, list.next()) digest.mixSpan(list.read(element));
  } else if (kind === kinds.set) {
    set.elements.openRecord(keyspace, handle);
    for (let isFound = set.first(); isFound; isFound = set.next()) digest.addSpan(set.read(element));
  } else if (kind === kinds.hash) {
    hash.elements.openRecord(keyspace, handle);
    for (let isFound = hash.first(); isFound; isFound = hash.next()) {
      part.clear();
      hash.readField(element);
      part.mixSpan(element);
      hash.readValue(element);
      part.mixSpan(element);
      digest.add(part);
    }
  } else if (kind === kinds.zset) {
    sorted.elements.openRecord(keyspace, handle);
    sorted.forEach(0, sorted.count, false, (member, score) => {
      part.clear();
      part.mixSpan(member);
      part.mixText(formatShortest(score));
      digest.add(part);
      return true;
    });
  } else if (kind === kinds.stream) {
    stream.openRecord(keyspace, handle);
    for (let isFound = walk.seek(stream, leastId); isFound; isFound = walk.next()) {
      digest.mixText(String(walk.id).replace("-", "."));
      for (let left = walk.block.fields; left > 0; left--) {
        walk.block.readField(text);
        digest.mixSpan(text);
        walk.block.readValue(text);
        digest.mixSpan(text);
      }
    }
  } else digest.mixString(openString(keyspace, handle));
  if (deadlineOf(arena, handle) !== 0) digest.addText("!!expire!!");
}

/**
 * A running 20-byte SHA-1 digest. The `mix` methods depend on the order of inputs; the `add` methods do not.
 */
class Digest {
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

/**
 * Redis' object type codes, indexed by this engine's value type: string, list, set, hash, sorted set, stream.
 */
const typeNumbers: readonly number[] = [0, 1, 2, 4, 3, 6];
const sha1 = new Sha1();
const hashed: Buffer = Buffer.alloc(sha1Bytes);
const list = new List();
const set = new MemberSet();
const hash = new Hash();
const sorted = new SortedSet();
const stream = new Stream();
const walk = new EntryWalk();
const leastId = new StreamId();
const element = new Span();
const text = new EntryText();
const part = new Digest();
