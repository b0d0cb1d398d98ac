import { documentHeadBytes } from "../../json/document.ts";
import { isStagingName } from "../../protocol/staging-name.ts";
import type { Document, HashDocument } from "../../search/document.ts";
import type { Schema } from "../../search/schema.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, valueStart } from "../storage/memory/record.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { kindOf, kinds, typedHeadBytes } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import { Hash } from "../structures/collections/hash.ts";
import { TextSpan } from "./text-span.ts";

/** Whether a record has the type of an index. */
export function hasKeyType({ arena }: Keyspace, handle: number, { keyType }: Schema): boolean {
  return kindOf(arena, handle) === (keyType === "HASH" ? kinds.hash : kinds.json);
}

/** Whether a record has the type and one of the prefixes of an index. It may have expired. */
export function isCovered(keyspace: Keyspace, handle: number, schema: Schema): boolean {
  if (!hasKeyType(keyspace, handle, schema)) return false;
  readKeyOf(keyspace.arena, handle, key);
  return schema.prefixes.some(isPrefixOfKey);
}

/** Whether an index must contain a record. It omits staging keys, whose values are incomplete. */
export function isIndexed(keyspace: Keyspace, handle: number, schema: Schema): boolean {
  if (!isCovered(keyspace, handle, schema) || !keyspace.isLive(handle)) return false;
  return !isStagingName(key.bytes, key.from, key.to);
}

function isPrefixOfKey(prefix: string): boolean {
  if (prefix.length > key.length) return false;
  for (let i = 0; i < prefix.length; i++) if (key.bytes[key.from + i] !== prefix.charCodeAt(i)) return false;
  return true;
}

/** Opens the record of a hash or a JSON document. That does not count as an access. */
export function openDocument(keyspace: Keyspace, handle: number): Document {
  if (hash.elements.openRecord(keyspace, handle)) return openHash;
  const { arena } = keyspace;
  const root = valueStart(arena, handle) + typedHeadBytes + documentHeadBytes;
  return { keyType: "JSON", bytes: bytesOf(arena, handle), root };
}

const openHash: HashDocument = {
  keyType: "HASH",
  get(name) {
    if (!hash.find(wanted.write(name))) return undefined;
    hash.readValue(value);
    return value;
  },
  forEach(visit) {
    for (let hasField = hash.first(); hasField; hasField = hash.next()) {
      hash.readField(field);
      hash.readValue(value);
      visit(field, value);
    }
  },
};

const hash = new Hash();
const key = new Span();
const wanted = new TextSpan();
const field = new Span();
const value = new Span();
