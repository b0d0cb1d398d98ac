import type { State } from "../../../src/engine/state/state.ts";
import { bytesOf, modifiedOf, valueLength, valueStart } from "../../../src/engine/storage/memory/record.ts";
import { readKeyOf } from "../../../src/engine/storage/memory/record-key.ts";
import { kinds, typedHeadBytes, typeOf } from "../../../src/engine/storage/trees/head.ts";
import { Span } from "../../../src/engine/storage/trees/item.ts";
import { Hash } from "../../../src/engine/structures/collections/hash.ts";
import { documentHeadBytes } from "../../../src/json/document.ts";
import type { Bytes, Document } from "../../../src/search/document.ts";
import type { Schema } from "../../../src/search/schema.ts";

/** A copy of a key that an index covers. */
export interface StoredDocument {
  readonly key: string;
  /** The modification revision. */
  readonly revision: number;
  /** The number of fields of a hash that have not expired; 0 for JSON. */
  readonly fieldCount: number;
  readonly document: Document;
}

/** Scans database 0 for the documents of a schema that have not expired at the cluster time `timeMs`. It changes nothing. */
export function documentsOf(state: State, schema: Schema, timeMs: number = state.now): StoredDocument[] {
  const { context } = state;
  const { now, estimate, hidesAllExpired } = context;
  Object.assign(context, { now: timeMs, estimate: timeMs, hidesAllExpired: true });
  const keyspace = state.keyspaces[0]!;
  const { arena } = keyspace;
  const documents: StoredDocument[] = [];
  const visit = (handle: number): void => {
    if (typeOf(arena, handle) !== (schema.keyType === "HASH" ? kinds.hash : kinds.json)) return;
    const key = readKeyOf(arena, handle, new Span()).copy().toString("latin1");
    if (!schema.prefixes.some((prefix) => key.startsWith(prefix))) return;
    const copy = schema.keyType === "HASH" ? copyHash(state, handle) : copyJson(state, handle);
    documents.push({ key, revision: modifiedOf(arena, handle), ...copy });
  };
  for (let cursor = keyspace.scan(0, 100, visit); cursor !== 0;) cursor = keyspace.scan(cursor, 100, visit);
  Object.assign(context, { now, estimate, hidesAllExpired });
  return documents;
}

type Copy = Pick<StoredDocument, "fieldCount" | "document">;

function copyHash({ keyspaces }: State, handle: number): Copy {
  const [hash, name, value] = [new Hash(), new Span(), new Span()];
  const fields = new Map<string, Bytes>();
  hash.elements.openRecord(keyspaces[0]!, handle);
  for (let hasField = hash.first(); hasField; hasField = hash.next()) {
    hash.readField(name);
    hash.readValue(value);
    fields.set(name.copy().toString("latin1"), whole(value.copy()));
  }
  const document: Document = {
    keyType: "HASH",
    get: (field) => fields.get(field),
    forEach: (visit) => {
      for (const [field, bytes] of fields) visit(whole(Buffer.from(field, "latin1")), bytes);
    },
  };
  return { fieldCount: fields.size, document };
}

function copyJson({ keyspaces }: State, handle: number): Copy {
  const { arena } = keyspaces[0]!;
  const start = valueStart(arena, handle);
  const bytes = Buffer.from(bytesOf(arena, handle).subarray(start, start + valueLength(arena, handle)));
  return { fieldCount: 0, document: { keyType: "JSON", bytes, root: typedHeadBytes + documentHeadBytes } };
}

function whole(bytes: Buffer): Bytes {
  return { bytes, from: 0, to: bytes.length };
}
