import { type Argument, callAll, failureOf, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { editableBytesMax } from "../editor/editor.ts";
import { type Bytes, bytesOf, wire } from "../parts/bytes.ts";
import { shown } from "../parts/text.ts";
import { type Details, detailCommands, detailsOf } from "./details.ts";
import { readDocument } from "./documents.ts";
import { kinds } from "./kinds.ts";
import { documentType, filterType } from "./types.tsx";

export interface Content extends Details {
  /** The number of elements in a collection, or of bytes in a string or a document's text, if known. */
  readonly length: number | undefined;
  /** The ID of the key's lease, "" if it has none, or undefined if it cannot be read. */
  readonly lease: string | undefined;
  /**
   * The start of a string or of a document's text, which is longer than `editableBytesMax` if the whole is.
   * Undefined for other types, and for a document that is too large to load.
   */
  readonly value: Bytes | undefined;
}

export async function readContent(db: number, name: Bytes): Promise<Content> {
  const key = wire(name);
  const [lease = null, ...replies] = await callAll(cluster.base, db, [
    ["LEASE", "ID", key],
    ...detailCommands(name),
  ]);
  const details = detailsOf(replies);
  if (details.type === "denied") throw failureOf({ error: shown(replies[0]) });
  return {
    ...details,
    ...(await readValue(db, name, details)),
    // Database 0 of a sharded cluster has no leases, and refuses LEASE ID.
    lease: db < cluster.unsplitDatabase ? "" : isError(lease) ? undefined : shown(lease),
  };
}

async function readValue(
  db: number,
  name: Bytes,
  { type, size }: Details,
): Promise<Pick<Content, "length" | "value">> {
  if (type === documentType) {
    const text = await readDocument(db, name, size);
    return { length: text?.length, value: text?.slice(0, editableBytesMax + 1) };
  }
  if (type === filterType) return { length: undefined, value: undefined };
  const [key, kind] = [wire(name), kinds[type]];
  const commands: Argument[][] = kind
    ? [[kind.count, key]]
    : [
        ["STRLEN", key],
        ["GETRANGE", key, 0, editableBytesMax],
      ];
  const [length = 0, value = null] = await callAll(cluster.base, db, commands);
  const failed = [length, value].find(isError);
  if (failed !== undefined) throw failureOf(failed);
  return { length: Number(length), value: type === "string" ? bytesOf(value) : undefined };
}
