import { limits } from "../base/limits.ts";
import type { KeyChange } from "../engine/state/history/change-reader.ts";
import type { ChangeBatch, PartEncoder } from "./contract.ts";

/**
 * Collects the changes of a revision that is read in parts, for one group of watches. Each part is encoded
 * when it arrives, so that millions of changes need neither one long step nor an object each.
 */
export class LargeRevision {
  readonly #encoded = new Map<PartEncoder, Buffer[]>();
  /** All changes, if a watcher has no encoder. */
  readonly #unencoded: KeyChange[] | undefined;
  #last: readonly KeyChange[] = [];
  #count = 0;
  #gapBytesLeft: number;
  /** The memory held for each encoder, and under `undefined` for `#unencoded`. */
  readonly #bytes = new Map<PartEncoder | undefined, number>();

  /** `encoders` has the `encodePart` of each watcher. */
  constructor(encoders: readonly (PartEncoder | undefined)[], gapBytesMax: number) {
    this.#gapBytesLeft = gapBytesMax;
    for (const encoder of encoders) if (encoder !== undefined) this.#encoded.set(encoder, []);
    if (encoders.includes(undefined)) this.#unencoded = [];
  }

  add(changes: readonly KeyChange[]): void {
    for (const { gapBytes = 0 } of changes) this.#gapBytesLeft -= gapBytes;
    if (changes.length === 0 || this.#gapBytesLeft < 0) return;
    for (const [encoder, parts] of this.#encoded)
      for (const part of encoder(changes)) if (this.#charge(encoder, part.length)) parts.push(part);
    if (this.#unencoded !== undefined)
      for (const change of changes)
        if (this.#charge(undefined, memoryOf(change))) this.#unencoded.push(change);
    this.#last = changes;
    this.#count += changes.length;
  }

  /** Whether the revision is too large to deliver to watchers with this encoder. */
  isTooLarge(encoder: PartEncoder | undefined): boolean {
    return this.#gapBytesLeft < 0 || (this.#bytes.get(encoder) ?? 0) > limits.watchRevisionBytesMax;
  }

  /** Returns the batch for watchers with an encoder. */
  encodedBatch(): ChangeBatch {
    return { ...batchOf(this.#last), parts: { count: this.#count, encoded: this.#encoded } };
  }

  /** Returns the batch for the other watchers. */
  wholeBatch(): ChangeBatch {
    return batchOf(this.#unencoded ?? []);
  }

  #charge(encoder: PartEncoder | undefined, bytes: number): boolean {
    this.#bytes.set(encoder, (this.#bytes.get(encoder) ?? 0) + bytes);
    return !this.isTooLarge(encoder);
  }
}

export function batchOf(changes: readonly KeyChange[]): ChangeBatch {
  let bytes = 0;
  for (const { key, state } of changes) bytes += key.length + (state?.value.length ?? 0);
  return { changes, bytes };
}

function memoryOf({ key, state, previous }: KeyChange): number {
  return key.length + (state?.value.length ?? 0) + (previous?.value.length ?? 0) + changeOverheadBytes;
}

/**
 * The overhead counted for each unencoded change. It is twice the size of its objects, so that they take at
 * most half of `limits.watchRevisionBytesMax` on the heap.
 */
const changeOverheadBytes = 800;
