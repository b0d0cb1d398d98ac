import { copyBytes } from "../../../base/words.ts";
import { documentHeadBytes, setTextBytes, textBytesAt } from "../../../json/document.ts";
import type { IntList } from "../../../json/int-list.ts";
import type { Path } from "../../../json/path/path.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { kindOf, kinds, typedHeadBytes, writeTypedHead } from "../../storage/trees/head.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { wrongKeyType } from "./errors.ts";
import type { Workspace } from "./execute.ts";

/**
 * Opens the document at argument `index` in `w.edit`, also for a read. Returns its record handle, or 0 if the key does not
 * exist. Throws KvorumError if it holds another type.
 */
export function openDocument(x: Execution, w: Workspace, index: number = 1): number {
  const handle = x.command.isWrite ? findKey(x, index) : readKey(x, index);
  if (handle !== 0 && !openRecord(x, w, handle)) throw wrongKeyType();
  return handle;
}

/** Opens a record in `w.edit`. Returns false if it holds no document. */
export function openRecord({ keyspace: { arena } }: Execution, w: Workspace, handle: number): boolean {
  if (kindOf(arena, handle) !== kinds.json) return false;
  w.edit.open(bytesOf(arena, handle), valueStart(arena, handle) + typedHeadBytes + documentHeadBytes);
  return true;
}

/** Returns the offsets of the values that a path selects in the open document. */
export function select({ selection, edit }: Workspace, { segments }: Path): IntList {
  return selection.select(edit.bytes, edit.root, segments);
}

/** Applies `w.edit` to the record `handle`, which keeps its TTL. Throws KvorumError before any change. */
export function commitEdit(
  x: Execution,
  w: Workspace,
  handle: number,
  size: number = w.edit.prepare(),
): void {
  const { edit } = w;
  if (edit.isEmpty) return;
  const textBytes = editedTextBytes(w);
  resize(x, handle, documentHeadBytes + size, (bytes, at) => {
    setTextBytes(bytes, at, textBytes);
    edit.apply(bytes, at + documentHeadBytes);
  });
}

/** Returns a copy of the open document with `w.edit` applied. Throws KvorumError if it exceeds a limit. */
export function editedCopy(w: Workspace): Buffer {
  const copy = w.edit.result(documentHeadBytes);
  setTextBytes(copy, 0, editedTextBytes(w));
  return copy;
}

/** The size of the compact text after the prepared edit. A document that is above a lowered limit may still shrink. */
function editedTextBytes({ edit, meter }: Workspace): number {
  const textBytes = textBytesAt(edit.bytes, edit.root - documentHeadBytes) + edit.textGrowth;
  if (edit.textGrowth > 0) meter.checkDocument(textBytes);
  return textBytes;
}

/** Replaces the document in the record `handle`, which keeps its TTL. */
export function replaceDocument(x: Execution, handle: number, encoded: Buffer): void {
  x.work += encoded.length;
  resize(x, handle, encoded.length, (bytes, at) => copyBytes(encoded, 0, encoded.length, bytes, at));
}

/** Creates the next version of a record. `write` gets the old document, with space for one of `size` bytes. */
function resize(
  x: Execution,
  handle: number,
  size: number,
  write: (bytes: Buffer, at: number) => void,
): void {
  const { keyspace } = x;
  const { arena } = keyspace;
  const before = valueLength(arena, handle);
  const after = typedHeadBytes + size;
  if (keyspace.copiesForUndo(handle)) x.work += before;
  x.changed = true;
  const touched = keyspace.touchCollection(handle, Math.max(before, after), after);
  write(bytesOf(arena, touched), valueStart(arena, touched) + typedHeadBytes);
  if (after < before) keyspace.resizeCollection(touched, after, after);
}

/** Sets the key in argument `index` to a document, whatever it holds. `deadline` is its expiry time, or 0 for none. */
export function putDocument(x: Execution, index: number, encoded: Buffer, deadline: number): void {
  const { args, keyspace } = x;
  const { arena } = keyspace;
  const size = typedHeadBytes + encoded.length;
  const handle = keyspace.putCollection(
    args.bytes,
    args.start[index]!,
    args.end[index]!,
    size,
    size,
    deadline,
  );
  writeTypedHead(arena, handle, kinds.json);
  copyBytes(encoded, 0, encoded.length, bytesOf(arena, handle), valueStart(arena, handle) + typedHeadBytes);
  x.work += size;
  x.changed = true;
}
