import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Entry } from "../../raft/types.ts";
import type { Extent, History } from "./history.ts";

export type ReadResult = readonly Entry[] | Error;
type ReadExtent = (extent: Extent) => Promise<ReadResult>;

/** Each entry that is read ahead is an object on the JavaScript heap. */
const entriesAheadMax = 4 * limits.archiveFileEntriesMax;

/** Yields each extent with its content, and requests the following ones meanwhile. */
export async function* readAhead(
  extents: readonly Extent[],
  read: ReadExtent,
): AsyncGenerator<[Extent, ReadResult]> {
  const reads: Promise<ReadResult>[] = [];
  let entries = 0;
  for (const [at, extent] of extents.entries()) {
    for (const next of extents.slice(at + reads.length, at + limits.archiveRequestsMax)) {
      if (entries >= entriesAheadMax) break;
      entries += next.lastIndex - next.previousIndex;
      reads.push(read(next));
    }
    yield [extent, await reads.shift()!];
    entries -= extent.lastIndex - extent.previousIndex;
  }
}

/**
 * Yields each entry after `previousIndex` once, in order and in batches, up to the first gap. Unreadable extents are
 * recorded in `history.damage`, and are a gap unless others have their entries. Rejects if two extents disagree.
 */
export async function* readEntries(
  history: History,
  previousIndex: number,
  read: ReadExtent = tryRead,
): AsyncGenerator<Entry[]> {
  const extents = history.extents.filter((one) => one.lastIndex >= previousIndex && !history.damage.has(one));
  // Entries are held back until they have been compared with all their copies.
  const pending: Entry[] = [];
  let yieldedIndex = previousIndex;
  let count = 0;
  for await (const [extent, entries] of readAhead(extents, read)) {
    if (extent.previousIndex > yieldedIndex) return;
    if (entries instanceof Error) history.damage.set(extent, entries.message);
    else
      for (const entry of entries.slice(yieldedIndex - extent.previousIndex)) {
        const copy = pending[entry.index - yieldedIndex - 1];
        if (copy === undefined) pending.push(entry);
        else if (!areEqual(entry, copy)) throw disagreement(history, extent, entry.index);
      }
    const nextIndex = extents[++count]?.previousIndex ?? Number.POSITIVE_INFINITY;
    const batch = pending.splice(0, nextIndex - yieldedIndex);
    yieldedIndex += batch.length;
    if (batch.length > 0) yield batch;
  }
}

/** Like `readEntries`, but continues after each gap, up to `lastIndex`. */
export async function* readAllEntries(
  history: History,
  previousIndex: number,
  lastIndex: number = Number.POSITIVE_INFINITY,
): AsyncGenerator<Entry[]> {
  for (let index = previousIndex; ;) {
    for await (const batch of readEntries(history, index)) {
      index = batch.at(-1)!.index;
      if (batch[0]!.index <= lastIndex) yield batch.filter((entry) => entry.index <= lastIndex);
      if (index >= lastIndex) return;
    }
    const next = history.extents.find((extent) => extent.previousIndex > index);
    if (next === undefined) return;
    index = next.previousIndex;
  }
}

export function tryRead(extent: Extent): Promise<ReadResult> {
  return extent.read().catch((error: Error) => error);
}

function areEqual(a: Entry, b: Entry): boolean {
  return a.term === b.term && a.kind === b.kind && a.payload.equals(b.payload);
}

function disagreement({ extents, damage }: History, extent: Extent, index: number): KvorumError {
  const other = extents.find((one) => one.lastIndex >= index && !damage.has(one))!;
  return new KvorumError(
    "ERR",
    `${other.file} and ${extent.file} disagree about entry ${index}: move the files of one member elsewhere`,
  );
}
