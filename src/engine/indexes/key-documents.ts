import { copyToKeep } from "../../base/memory/allocations.ts";
import { documentHeadBytes } from "../../json/document.ts";
import { endOf } from "../../json/node.ts";
import { isStagingName } from "../../protocol/staging-name.ts";
import type { Bytes, Document, HashDocument, JsonDocument } from "../../search/document.ts";
import type { Schema } from "../../search/schema.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, valueStart } from "../storage/memory/record.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { kindOf, kinds, mayHaveFieldTtls, typedHeadBytes } from "../storage/trees/head.ts";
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

/** Whether a field with a deadline, which is 0 for none, is missing. */
export type IsExpired = (deadline: number) => boolean;

/** Opens the record of a hash or a JSON document, by default at the current time. That does not count as an access. */
export function openDocument(keyspace: Keyspace, handle: number, isExpired?: IsExpired): Document {
  return hashDocument.open(keyspace, handle, isExpired) ? hashDocument : openJson(keyspace, handle);
}

/** Like `openDocument`, for a result that stays valid. */
export function copyDocument(keyspace: Keyspace, handle: number, isExpired: IsExpired): Document {
  const document = openDocument(keyspace, handle, isExpired);
  if (document.keyType === "JSON") {
    const { bytes, root } = document;
    return { keyType: "JSON", bytes: copyToKeep(bytes.subarray(root, endOf(bytes, root))), root: 0 };
  }
  const values = new Map<string, string>();
  document.forEach((name, value) => void values.set(textOf(name), textOf(value)));
  return {
    keyType: "HASH",
    get: (name) => (values.has(name) ? bytesOfText(values.get(name)!) : undefined),
    forEach: (visit) => values.forEach((value, name) => void visit(bytesOfText(name), bytesOfText(value))),
  };
}

/** Estimates the memory that `copyDocument` takes. */
export function bytesOfCopy(keyspace: Keyspace, handle: number): number {
  const document = openDocument(keyspace, handle);
  if (document.keyType === "JSON") return copyBytes + endOf(document.bytes, document.root) - document.root;
  const { bytes, count } = hashDocument.hash.elements;
  return copyBytes + bytes + count * copiedFieldBytes;
}

function openJson({ arena }: Keyspace, handle: number): JsonDocument {
  const root = valueStart(arena, handle) + typedHeadBytes + documentHeadBytes;
  return { keyType: "JSON", bytes: bytesOf(arena, handle), root };
}

class StoredHash implements HashDocument {
  readonly keyType = "HASH";
  readonly hash: Hash = new Hash();
  #isExpired: IsExpired | undefined;

  /** Returns false if the record is no hash. */
  open(keyspace: Keyspace, handle: number, isExpired: IsExpired | undefined): boolean {
    this.#isExpired = isExpired && mayHaveFieldTtls(keyspace.arena, handle) ? isExpired : undefined;
    return this.hash.elements.openRecord(keyspace, handle);
  }

  get(name: string): Bytes | undefined {
    const { elements } = this.hash;
    elements.item.key.assign(wanted.write(name));
    if (!elements.find() || !this.#isLive()) return undefined;
    this.hash.readValue(value);
    return value;
  }

  forEach(visit: (name: Bytes, value: Bytes) => void): void {
    const { hash } = this;
    for (hash.elements.seekRank(0); hash.elements.isAtElement; hash.elements.forward()) {
      if (!this.#isLive()) continue;
      hash.readField(field);
      hash.readValue(value);
      visit(field, value);
    }
  }

  #isLive(): boolean {
    return this.#isExpired === undefined ? this.hash.isLive : !this.#isExpired(this.hash.deadline);
  }
}

function textOf({ bytes, from, to }: Bytes): string {
  return bytes.toString("latin1", from, to);
}

function bytesOfText(text: string): Bytes {
  return { bytes: Buffer.from(text, "latin1"), from: 0, to: text.length };
}

/** The heap of a copy, and of each of its fields, apart from their bytes. */
const copyBytes = 400;
const copiedFieldBytes = 80;
const hashDocument = new StoredHash();
const key = new Span();
const wanted = new TextSpan();
const field = new Span();
const value = new Span();
