import { copyBytes } from "../../../base/words.ts";
import { DeltaWriter } from "../../../json/delta.ts";
import { documentHeadBytes, setTextBytes, textBytesAt } from "../../../json/document.ts";
import type { IntList } from "../../../json/int-list.ts";
import type { Patches } from "../../../json/patches.ts";
import type { Path } from "../../../json/path/path.ts";
import type { Execution } from "../../executor/execution.ts";
import { isLargeDocument, stepsPerLargeDocument, usesDeltas } from "../../storage/keys/edits.ts";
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
  w.edit.open(bytesOf(arena, handle), valueStart(arena, handle) + rootOffset);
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
  if (w.edit.isEmpty) return;
  const textBytes = editedTextBytes(w);
  // Outside a transaction, the history would keep only a delta, which is useless once the edited document is deleted.
  if (w.isExpiring) x.changed = true;
  else patchDocument(x, handle, w.edit.patches, size, textBytes);
}

/** The size of the compact text after the prepared edit. A document that is above a lowered limit may still shrink. */
export function editedTextBytes({ edit, meter }: Workspace): number {
  const textBytes = textBytesAt(edit.bytes, edit.root - documentHeadBytes) + edit.textGrowth;
  if (edit.textGrowth > 0) meter.checkDocument(textBytes);
  return textBytes;
}

/** Applies patches to the root node in the record `handle`, which then has `size` bytes and a text of `textBytes`. */
export function patchDocument(
  x: Execution,
  handle: number,
  patches: Patches,
  size: number,
  textBytes: number,
): void {
  const { keyspace, state } = x;
  const { arena } = keyspace;
  const before = valueLength(arena, handle);
  const after = rootOffset + size;
  const keepsOld = state.isInTransaction || state.history.isKept(x.db);
  const removedBytes = keepsOld ? patches.removedBytes : 0;
  const isSmallEdit = keepsOld && usesDeltas(arena, handle) && 2 * removedBytes < Math.min(before, after);
  if (state.isInTransaction && state.rules.documentDeltas && isLargeDocument(arena, handle))
    x.work += Math.min(
      before,
      2 * removedBytes + (keyspace.copiesForUndo(handle) ? stepsPerLargeDocument : 0),
    );
  else if (keyspace.copiesForUndo(handle)) x.work += before;
  x.changed = true;
  const next = isSmallEdit
    ? keyspace.edit(handle, after, undoDelta(x, handle, patches))
    : keyspace.touchCollection(handle, Math.max(before, after), after);
  const start = valueStart(arena, next);
  setTextBytes(bytesOf(arena, next), start + typedHeadBytes, textBytes);
  patches.apply(bytesOf(arena, next), start + rootOffset);
  if (after < before && !isSmallEdit) keyspace.resizeCollection(next, after, after);
}

/** Returns the delta that reverts `patchDocument`. */
function undoDelta({ keyspace: { arena } }: Execution, handle: number, patches: Patches): Buffer {
  const bytes = bytesOf(arena, handle);
  const root = valueStart(arena, handle) + rootOffset;
  writer.keep(typedHeadBytes).drop(documentHeadBytes);
  writer.insert(bytes, root - documentHeadBytes, root);
  return writer.undo(patches, bytes, root).finish();
}

/** The offset of the root node in the value of a record. */
const rootOffset = typedHeadBytes + documentHeadBytes;
const writer: DeltaWriter = new DeltaWriter();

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
