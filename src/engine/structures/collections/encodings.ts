import { parseInt64 } from "../../../base/int64.ts";
import { ListpackWriter } from "../../../rdb/packed/write-listpack.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { collectionEncodingOf, type Kind, kindOf, kinds, timedEncoding } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Elements } from "./elements.ts";

/**
 * Redis' thresholds for the compact encodings of collections, such as hash-max-listpack-entries. Here they do
 * not change how a collection is stored, only what OBJECT ENCODING reports. "Entries" is a number of
 * elements, and "bytes" the size of the longest one.
 */
export interface FormLimits {
  hashEntries: number;
  hashBytes: number;
  intsetEntries: number;
  setEntries: number;
  setBytes: number;
  zsetEntries: number;
  zsetBytes: number;
  /** Redis' list-max-listpack-size: an element count, or −1 to −5 for 4, 8, 16, 32 or 64 KiB. */
  listSize: number;
}

/**
 * Redis' default thresholds. A collection that outgrows them is marked permanently in its record, since Redis
 * never converts back. The mark is replicated, so with these thresholds all members report the same encoding.
 */
export const defaultEncodingLimits: Readonly<FormLimits> = {
  hashEntries: 512,
  hashBytes: 64,
  intsetEntries: 512,
  setEntries: 128,
  setBytes: 64,
  zsetEntries: 128,
  zsetBytes: 64,
  listSize: -2,
};

/** The name of the encoding that Redis would give a collection under these thresholds. */
export function encodingNameOf(keyspace: Keyspace, handle: number, thresholds: Readonly<FormLimits>): string {
  const { arena } = keyspace;
  const kind = kindOf(arena, handle) as Kind;
  if (kind === kinds.stream) return "stream";
  if (kind === kinds.chunked) return "raw";
  const elements = elementsByKind[kind]!;
  elements.openRecord(keyspace, handle);
  if (kind === kinds.list) return isLong(elements, thresholds.listSize) ? "quicklist" : "listpack";
  const byDefault = collectionEncodingOf(arena, handle);
  const own = limitsOf(kind, thresholds);
  const [entries, bytes, intsetEntries] = limitsOf(kind, defaultEncodingLimits);
  if (own[0] === entries && own[1] === bytes && own[2] === intsetEntries) return byDefault;
  const names = encodingNames[kind]!;
  // A collection that has outgrown the defaults has also outgrown lower thresholds, even if it has shrunk
  // since.
  const least =
    own[0] <= entries && own[1] <= bytes && own[2] <= intsetEntries ? names.indexOf(byDefault) : 0;
  const name = names[Math.max(least, encodingIndex(elements, own))]!;
  return name === "listpack" && kind === kinds.hash && (elements.encoding & timedEncoding) !== 0
    ? "listpackex"
    : name;
}

/** Returns a kind's thresholds: maximum listpack entries, element bytes, and intset entries. */
function limitsOf(kind: Kind, thresholds: Readonly<FormLimits>): readonly [number, number, number] {
  if (kind === kinds.hash) return [thresholds.hashEntries, thresholds.hashBytes, 0];
  if (kind === kinds.zset) return [thresholds.zsetEntries, thresholds.zsetBytes, 0];
  return [thresholds.setEntries, thresholds.setBytes, thresholds.intsetEntries];
}

/**
 * The encoding names of each collection type, most compact first. The outer index is the type's number in
 * `kinds`.
 */
const encodingNames: readonly (readonly string[])[] = [
  [],
  [],
  ["intset", "listpack", "hashtable"],
  ["", "listpack", "hashtable"],
  ["", "listpack", "skiplist"],
];

/** The index in `encodingNames` of the smallest encoding that fits. */
function encodingIndex(elements: Elements, limits: readonly [number, number, number]): number {
  const [entriesMax, bytesMax, intsetEntriesMax] = limits;
  if (elements.kind === kinds.set && elements.count <= intsetEntriesMax && hasOnlyIntegers(elements))
    return 0;
  return fits(elements, entriesMax, bytesMax) ? 1 : 2;
}

/** Whether a collection has at most `entriesMax` elements, none longer than `bytesMax`. */
function fits(elements: Elements, entriesMax: number, bytesMax: number): boolean {
  if (elements.count > Math.min(entriesMax, entriesCheckedMax)) return false;
  const isValued = elements.kind === kinds.hash;
  for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
    const { pack } = elements;
    pack.readKey(pack.at, current);
    if (current.length > bytesMax) return false;
    if (!isValued) continue;
    pack.readValue(pack.at, current);
    if (current.length > bytesMax) return false;
  }
  return true;
}

function hasOnlyIntegers(elements: Elements): boolean {
  if (elements.count > entriesCheckedMax) return false;
  for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
    const { pack } = elements;
    pack.readKey(pack.at, current);
    if (parseInt64(current.bytes, current.from, current.to) === undefined) return false;
  }
  return true;
}

/** Whether Redis would store the list as a quicklist rather than a single listpack. */
function isLong(elements: Elements, listSize: number): boolean {
  if (listSize >= 0 && elements.count > Math.max(1, listSize)) return true;
  const bytesMax = listSize >= 0 ? safeBytesMax : smallestListpackBytes << Math.min(-listSize - 1, 4);
  packed.clear();
  for (elements.seekRank(0); elements.isAtElement && packed.out.end < bytesMax; elements.forward()) {
    const { pack } = elements;
    pack.readKey(pack.at, current);
    if (current.length >= bytesMax) return true;
    packed.text(current.bytes, current.from, current.to);
  }
  return packed.out.end >= bytesMax;
}

/**
 * Maximum number of elements checked, which takes about 1 ms. A larger collection is never reported as
 * compact, whatever the settings.
 */
const entriesCheckedMax = 20_000;
const smallestListpackBytes = 4_096;
/** Maximum bytes of a list's listpack when `listSize` is an element count. */
const safeBytesMax = 8_192;
/** Scratch listpack for measuring how many bytes the elements would take in Redis. */
const packed: ListpackWriter = new ListpackWriter();
const current: Span = new Span();
const elementsByKind: readonly (Elements | undefined)[] = [
  undefined,
  new Elements(kinds.list),
  new Elements(kinds.set),
  new Elements(kinds.hash),
  new Elements(kinds.zset),
];
