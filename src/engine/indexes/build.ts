import { isStagingName } from "../../protocol/staging-name.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { Span } from "../storage/trees/item.ts";
import type { IndexBytes } from "./index-bytes.ts";
import { hasKeyType } from "./key-documents.ts";
import type { PrefixTable } from "./prefix-table.ts";
import { type SearchIndex, stepsPerKey } from "./search-index.ts";

/**
 * One scan of the keys in hash order, which builds any number of indexes. More may join while the cursor is 0.
 *
 *     hash   0 ───────────────────── cursor ───────────────────── 2^31
 *              indexed or marked       │  indexed when the cursor gets there
 */
export class Build {
  readonly indexes: Set<SearchIndex> = new Set();
  /** The hash from which the scan continues, or Infinity when it is complete. */
  cursor = 0;
  /** No index of this build was created before this revision. */
  revision: number = Number.POSITIVE_INFINITY;
  #addedBytes = 0;
  /** The last index that could not open another page. */
  #fullIndex: SearchIndex | undefined;

  get progress(): number {
    return Math.min(1, this.cursor / 2 ** 31);
  }

  /** An estimate of the memory that the rest of the scan adds. */
  get remainingBytes(): number {
    return this.#addedBytes * Math.max(0, 2 ** 31 / (this.cursor + 1) - 1);
  }

  get hasPages(): boolean {
    const index = this.#fullIndex;
    return index === undefined || !this.indexes.has(index) || index.hasPages;
  }

  /** Continues the scan for about `steps`, and returns the steps used. One document may take `documentBytesMax`. */
  run(
    steps: number,
    keyspace: Keyspace,
    prefixes: PrefixTable<SearchIndex>,
    bytes: IndexBytes,
    documentBytesMax: number,
  ): number {
    const bytesBefore = bytes.resident;
    let used = 0;
    const visit = (handle: number): void => {
      used += stepsPerKey;
      prefixes.forEachOwner(readKeyOf(keyspace.arena, handle, key), (index) => {
        if (!this.indexes.has(index) || !hasKeyType(keyspace, handle, index.schema)) return;
        if (!keyspace.isLive(handle) || isStagingName(key.bytes, key.from, key.to)) return;
        if (!index.hasPages) this.#fullIndex = index;
        // After a large document, the next slice has to check the memory first.
        if (used > steps + largeSteps || !index.hasPages)
          this.cursor = Math.min(this.cursor, keyspace.hashOf(handle));
        else {
          bytes.count(index, -1);
          used += index.add(handle, documentBytesMax);
          bytes.count(index, 1);
        }
      });
    };
    while (this.progress < 1 && used < steps && this.hasPages) {
      const from = this.cursor;
      // A visit lowers the cursor if it leaves its document for later.
      this.cursor = Number.POSITIVE_INFINITY;
      const next = keyspace.walk(from, keysPerCheck, visit);
      if (next >= 0) this.cursor = Math.min(this.cursor, next);
    }
    this.#addedBytes += bytes.resident - bytesBefore;
    return used + stepsPerKey;
  }
}

const largeSteps = 1_000_000;
const keysPerCheck = 4;
const key = new Span();
