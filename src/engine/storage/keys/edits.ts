import { DeltaChain, patchesOf } from "../../../json/delta.ts";
import type { Arena } from "../memory/arena.ts";
import {
  bytesOf,
  collectionFlag,
  createdOf,
  deadlineOf,
  firstWord,
  keyLength,
  modifiedOf,
  setFlagsAndLength,
  valueLength,
  valueStart,
  versionOf,
  wordsOf,
  writeDeadline,
  writeHistory,
  writeModified,
} from "../memory/record.ts";
import { slabBytesMax } from "../memory/size-classes.ts";
import { kindOf, kinds } from "../trees/head.ts";

/** Whether the undo log and the history keep deltas of a record instead of copies. A small document is cheaper to copy. */
export function usesDeltas(arena: Arena, handle: number): boolean {
  return valueLength(arena, handle) > copiedBytesMax && kindOf(arena, handle) === kinds.json;
}

/** Whether a record is a document with a page of its own. A transaction is charged for its deltas instead of its size. */
export function isLargeDocument(arena: Arena, handle: number): boolean {
  return valueLength(arena, handle) > slabBytesMax && kindOf(arena, handle) === kinds.json;
}

/**
 * The steps for the first change that a transaction makes to a large document. They pay for one page (../memory/demand.ts),
 * because a member that is taking a snapshot copies the document, as it would outside a transaction.
 */
export const stepsPerLargeDocument: number = slabBytesMax;

const copiedBytesMax = 1_024;

/** What a rollback needs to restore a record that the running transaction has edited in place. */
export class EditedRecord {
  /** The size of the old value. The record's slot must keep space for it. */
  readonly size: number;
  /** The deltas that revert the edits. */
  readonly deltas: DeltaChain = new DeltaChain();
  readonly #modified: number;
  readonly #version: number;
  readonly #deadline: number;

  /** Must be called before the first edit. */
  constructor(arena: Arena, handle: number) {
    this.size = valueLength(arena, handle);
    this.#modified = modifiedOf(arena, handle);
    this.#version = versionOf(arena, handle);
    this.#deadline = deadlineOf(arena, handle);
  }

  /** Restores the old version in place. The record must be unlinked. */
  revert(arena: Arena, handle: number): void {
    const patches = patchesOf(this.deltas.backward(), valueLength(arena, handle));
    patches.apply(bytesOf(arena, handle), valueStart(arena, handle));
    setFlagsAndLength(arena, handle, collectionFlag, this.size);
    const words = wordsOf(arena, handle);
    const at = firstWord(handle);
    const created = createdOf(arena, handle);
    writeModified(words, at, keyLength(arena, handle), this.#modified);
    writeHistory(words, at, created, this.#version);
    if (this.#deadline !== 0) writeDeadline(words, at, this.#deadline);
  }
}
