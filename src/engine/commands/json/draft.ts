import { allocatePooled } from "../../../base/memory/allocations.ts";
import { copyBytes } from "../../../base/words.ts";
import { stepsPerAllocation } from "../../../json/costs.ts";
import { DeltaChain, DeltaWriter, patchesOf } from "../../../json/delta.ts";
import { documentHeadBytes, setTextBytes, textBytesAt } from "../../../json/document.ts";
import { endOf } from "../../../json/node.ts";
import { Patches } from "../../../json/patches.ts";
import type { Execution } from "../../executor/execution.ts";
import { findKey } from "../shared/lookup.ts";
import type { Workspace } from "./execute.ts";
import { editedTextBytes, openDocument, patchDocument, putDocument } from "./stored.ts";

/**
 * The changes of JSON.MSET to one document, which are stored only after all updates have succeeded. The document is copied
 * when an update must see the result of an earlier one. Further updates change that copy in place.
 */
export class Draft {
  /** The argument with the key. */
  readonly #index: number;
  /** The size of the stored root node, and of the changed one. Both are 0 while there is none. */
  #storedSize = 0;
  #size = 0;
  #textBytes = 0;
  /** The changes to the stored root node; undefined if the key is new, or if they are about as large as `#copy`. */
  #deltas: DeltaChain | undefined = new DeltaChain();
  /** The changed document, followed by unused space. */
  #copy: Buffer | undefined;

  constructor(index: number) {
    this.#index = index;
  }

  /** The size of the changed document; 0 if there is no change. */
  get documentBytes(): number {
    return this.#size === 0 ? 0 : documentHeadBytes + this.#size;
  }

  /** The bytes that count toward the limit of one command. */
  get heldBytes(): number {
    return this.#copy === undefined ? Math.min(this.#deltas!.bytes, this.documentBytes) : this.documentBytes;
  }

  /** Opens the document with its changes in `w.edit`. Returns false if it does not exist. */
  open(x: Execution, w: Workspace): boolean {
    const { edit } = w;
    if (this.#copy === undefined) {
      if (openDocument(x, w, this.#index) === 0) return false;
      if (this.#size === 0) return true;
      const copy = this.#copyOpen(x, w);
      this.#patches().apply(copy, documentHeadBytes);
    }
    setTextBytes(this.#copy!, 0, this.#textBytes);
    edit.open(this.#copy!, documentHeadBytes);
    return true;
  }

  /** Sets the document of a key that does not exist. */
  create(document: Buffer): void {
    this.#copy = Buffer.from(document);
    this.#deltas = undefined;
    this.#size = document.length - documentHeadBytes;
    this.#textBytes = textBytesAt(document, 0);
  }

  /** Adds the changes in `w.edit`. Throws KvorumError if the document would exceed a limit. */
  add(x: Execution, w: Workspace): void {
    const { edit, meter } = w;
    const { patches } = edit;
    const before = endOf(edit.bytes, edit.root) - edit.root;
    if (this.#size === 0) this.#storedSize = before;
    this.#size = edit.prepare();
    // Earlier engine versions copied the document for each update.
    if (!x.state.rules.documentDeltas) meter.spend(stepsPerAllocation + before);
    this.#textBytes = editedTextBytes(w);
    if (2 * ((this.#deltas?.bytes ?? 0) + patches.addedBytes) > this.#size) this.#deltas = undefined;
    this.#deltas?.push(writer.redo(patches).finish());
    if (this.#copy === undefined && this.#deltas !== undefined) return;
    const hasSpace = this.#copy !== undefined && this.#copy.length >= this.documentBytes;
    patches.apply(hasSpace ? this.#copy! : this.#copyOpen(x, w), documentHeadBytes);
  }

  /** Stores the changes, if there are any. The key keeps its TTL. */
  store(x: Execution): void {
    if (this.#size === 0) return;
    const handle = findKey(x, this.#index);
    if (handle === 0) {
      setTextBytes(this.#copy!, 0, this.#textBytes);
      putDocument(x, this.#index, this.#copy!.subarray(0, this.documentBytes), 0);
      return;
    }
    const patches = this.#patches();
    x.work += x.state.rules.documentDeltas ? patches.addedBytes : this.documentBytes;
    patchDocument(x, handle, patches, this.#size, this.#textBytes);
  }

  /** Returns the patches that turn the stored root node into the changed one. */
  #patches(): Patches {
    if (this.#deltas !== undefined) return patchesOf(this.#deltas.forward(), this.#storedSize);
    const patches = new Patches().reset(0, this.#storedSize);
    patches.added = this.#copy!;
    patches.add(0, this.#storedSize, documentHeadBytes, this.documentBytes);
    return patches;
  }

  /** Replaces `#copy` with the document in `w.edit`, and with space for the changed one to grow by an eighth. */
  #copyOpen(x: Execution, { edit, meter }: Workspace): Buffer {
    const size = endOf(edit.bytes, edit.root) - edit.root;
    if (x.state.rules.documentDeltas) meter.spend(stepsPerAllocation + size);
    this.#copy = allocatePooled(documentHeadBytes + Math.max(size, this.#size + (this.#size >>> 3)));
    copyBytes(edit.bytes, edit.root, edit.root + size, this.#copy, documentHeadBytes);
    return this.#copy;
  }
}

const writer: DeltaWriter = new DeltaWriter();
