import { formatShortest } from "../../base/math/double.ts";
import type { ValueKind } from "../../rdb/value.ts";
import { redis7Version } from "../../rdb/version.ts";
import type { ValueWriter } from "../../rdb/write-value.ts";
import { wallTimeOf } from "../storage/keys/deadline.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { countOf, isTree, itemBytesOf, smallHeadBytes } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import type { Elements } from "../structures/collections/elements.ts";
import {
  type FormLimits,
  hashEncodingOf,
  listEncodingOf,
  setEncodingOf,
  sortedSetEncodingOf,
} from "../structures/collections/encodings.ts";
import { Hash } from "../structures/collections/hash.ts";
import { List } from "../structures/collections/list.ts";
import { MemberSet } from "../structures/collections/member-set.ts";
import { SortedSet } from "../structures/collections/sorted-set.ts";
import { Digest, objectTypes } from "./digest.ts";
import type { ValueType } from "./value-type.ts";

export const listType: ValueType = collectionType(List, {
  name: "list",
  encoding: listEncodingOf,
  digest(digest, list) {
    list.elements.seekRank(0);
    for (let left = list.count; left > 0; left--, list.next()) digest.mixSpan(list.read(span));
  },
  writeElement: writeItem,
});

export const setType: ValueType = collectionType(MemberSet, {
  name: "set",
  encoding: setEncodingOf,
  digest(digest, set) {
    for (let isFound = set.first(); isFound; isFound = set.next()) digest.addSpan(set.read(span));
  },
  writeElement: writeItem,
});

export const hashType: ValueType = collectionType(Hash, {
  name: "hash",
  encoding: hashEncodingOf,
  digest(digest, hash) {
    for (let isFound = hash.first(); isFound; isFound = hash.next()) {
      part.clear();
      hash.readField(span);
      part.mixSpan(span);
      hash.readValue(span);
      part.mixSpan(span);
      digest.add(part);
    }
  },
  hasTtls(hash) {
    if (hash.isTree) return hash.members.count > 0;
    for (hash.seekRank(0); hash.isAtElement; hash.forward())
      if (hash.pack.deadlineAt(hash.pack.at) !== 0) return true;
    return false;
  },
  // Includes the fields that have expired but are not removed yet. The server that loads them drops them.
  writeElement(writer, field, hash, wallAheadMs) {
    const { deadline } = hash;
    writer.field(field.bytes, field.from, field.to);
    hash.readValue(span);
    writer.value(span.bytes, span.from, span.to, deadline && wallTimeOf(deadline, wallAheadMs));
  },
});

export const sortedSetType: ValueType = collectionType(SortedSet, {
  name: "zset",
  // Members are longer in the tree that is ordered by hash than in the one that is ordered by score.
  secondTreeBytes: (itemBytes, count) => itemBytes + 5 * count,
  encoding: sortedSetEncodingOf,
  digest(digest, sorted) {
    sorted.forEach(0, sorted.count, false, (member, score) => {
      part.clear();
      part.mixSpan(member);
      part.mixText(formatShortest(score));
      digest.add(part);
      return true;
    });
  },
  writeElement(writer, { bytes, from, to }, sorted) {
    sorted.readScore();
    writer.member(bytes, from, to, sorted.score);
  },
});

/** What distinguishes the types that are stored as `Elements`. */
interface Collection<Cursor> {
  readonly name: ValueKind;
  /** The bytes of the items in the second tree, given those in the first. */
  secondTreeBytes?(itemBytes: number, count: number): number;
  encoding(elements: Elements, thresholds: Readonly<FormLimits>): string;
  digest(digest: Digest, cursor: Cursor): void;
  /** Whether an element has a TTL. */
  hasTtls?(elements: Elements): boolean;
  /** Writes the element at the cursor, whose field or member is `key`. */
  writeElement(writer: ValueWriter, key: Span, cursor: Cursor, wallAheadMs: number): void;
}

function collectionType<Cursor extends { readonly elements: Elements }>(
  CursorClass: new () => Cursor,
  collection: Collection<Cursor>,
): ValueType {
  const { name } = collection;
  const shared = new CursorClass();

  function open(keyspace: Keyspace, handle: number, cursor: Cursor = shared): Cursor {
    cursor.elements.openRecord(keyspace, handle);
    return cursor;
  }

  function* write(
    writer: ValueWriter,
    cursor: Cursor,
    hasTtls: boolean,
    wallAheadMs: number,
  ): Iterable<void> {
    const { elements } = cursor;
    writer.begin(name, elements.count, hasTtls);
    for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
      elements.pack.readKey(elements.pack.at, span);
      collection.writeElement(writer, span, cursor, wallAheadMs);
      yield;
    }
    writer.end();
  }

  return {
    name,
    contiguous: { isValid: (_bytes, from, to) => to - from > smallHeadBytes },
    tree: {
      nodeBytes({ arena }, handle) {
        const items = itemBytesOf(arena, handle);
        const second = collection.secondTreeBytes?.(items, countOf(arena, handle)) ?? 0;
        return Math.ceil((items + second) * nodeBytesPerItemByte);
      },
    },
    text: "none",
    encoding: (keyspace, handle, thresholds) =>
      collection.encoding(open(keyspace, handle).elements, thresholds),
    digest(digest, keyspace, handle) {
      digest.mixNumber(objectTypes[name]);
      collection.digest(digest, open(keyspace, handle));
    },
    openRdb(keyspace, handle, wallAheadMs) {
      const cursor = open(keyspace, handle, isTree(keyspace.arena, handle) ? new CursorClass() : shared);
      const hasTtls = collection.hasTtls?.(cursor.elements) ?? false;
      return {
        version: hasTtls ? redis7Version : 9,
        write: (writer) => write(writer, cursor, hasTtls, wallAheadMs),
      };
    },
  };
}

function writeItem(writer: ValueWriter, { bytes, from, to }: Span): void {
  writer.item(bytes, from, to);
}

/** The ratio of node memory to item bytes. It covers node headers, spare capacity and inner nodes. */
const nodeBytesPerItemByte = 1.15;
const span = new Span();
const part = new Digest();
