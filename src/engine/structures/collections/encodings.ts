import { parseInt64 } from "../../../base/int64.ts";
import { ListpackWriter } from "../../../rdb/packed/write-listpack.ts";
import { kinds, timedEncoding } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "./elements.ts";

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

/** The encoding that Redis would give a list under these thresholds. */
export function listEncodingOf(list: Elements, { listSize }: Readonly<FormLimits>): string {
  return isLong(list, listSize) ? "quicklist" : "listpack";
}

/** The encoding that Redis would give a set under these thresholds. */
export function setEncodingOf(set: Elements, thresholds: Readonly<FormLimits>): string {
  return setEncodings[sizeClassOf(set, set.encoding, setLimits, thresholds)]!;
}

/** The encoding that Redis would give a hash under these thresholds. */
export function hashEncodingOf(hash: Elements, thresholds: Readonly<FormLimits>): string {
  const byDefault = listpack + (hash.encoding & ~timedEncoding);
  if (sizeClassOf(hash, byDefault, hashLimits, thresholds) !== listpack) return "hashtable";
  return (hash.encoding & timedEncoding) === 0 ? "listpack" : "listpackex";
}

/** The encoding that Redis would give a sorted set under these thresholds. */
export function sortedSetEncodingOf(sorted: Elements, thresholds: Readonly<FormLimits>): string {
  const sizeClass = sizeClassOf(sorted, listpack + sorted.encoding, sortedSetLimits, thresholds);
  return sizeClass === listpack ? "listpack" : "skiplist";
}

/** The size classes of collections, most compact first. Only a set can be an intset. */
const [intset, listpack, general] = [0, 1, 2];
const setEncodings: readonly string[] = ["intset", "listpack", "hashtable"];

/** The thresholds of one type. */
type Limits = readonly [entriesMax: number, bytesMax: number, intsetEntriesMax: number];
type LimitsOf = (thresholds: Readonly<FormLimits>) => Limits;

const setLimits: LimitsOf = (all) => [all.setEntries, all.setBytes, all.intsetEntries];
const hashLimits: LimitsOf = (all) => [all.hashEntries, all.hashBytes, 0];
const sortedSetLimits: LimitsOf = (all) => [all.zsetEntries, all.zsetBytes, 0];

/** Returns the size class of a collection. `byDefault` is the one that its record stores for the default thresholds. */
function sizeClassOf(
  elements: Elements,
  byDefault: number,
  limitsOf: LimitsOf,
  thresholds: Readonly<FormLimits>,
): number {
  const [own, defaults] = [limitsOf(thresholds), limitsOf(defaultEncodingLimits)];
  if (own.every((limit, i) => limit === defaults[i])) return byDefault;
  // A collection that has outgrown the defaults has also outgrown lower thresholds, even if it has shrunk
  // since.
  const least = own.every((limit, i) => limit <= defaults[i]!) ? byDefault : intset;
  return Math.max(least, smallestClassOf(elements, own));
}

function smallestClassOf(elements: Elements, [entriesMax, bytesMax, intsetEntriesMax]: Limits): number {
  if (elements.kind === kinds.set && elements.count <= intsetEntriesMax && hasOnlyIntegers(elements))
    return intset;
  return fits(elements, entriesMax, bytesMax) ? listpack : general;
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
