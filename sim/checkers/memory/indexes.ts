import type { Content } from "../../../src/engine/indexes/content.ts";
import type { Indexes } from "../../../src/engine/indexes/indexes.ts";
import type { NamedRecords } from "../../../src/engine/indexes/named-records.ts";
import type { SearchIndex } from "../../../src/engine/indexes/search-index.ts";
import { heapBytesOf } from "../../../src/engine/state/indexes/definitions.ts";
import { wasteBytesMin } from "../../../src/engine/storage/memory/waste.ts";
import { privateField } from "../census.ts";
import { bytesOfIndex, type Recount, recountArena, recountSideTree, sum } from "./arenas.ts";

/** The estimates of the engine for objects on the heap, and for the unused share of a small page. */
const overhead = { indexBytes: 10_000, pageBytes: 500, pageShare: 1 / 4 };
/** The gaps that defragmentation leaves in one index. Only that much of such gaps is exempt from maxmemory. */
const keptGapBytesMax = 3 * wasteBytesMin;

/** Recounts the search indexes from their definitions, records and pages. `used` is 0, since no snapshot has their content. */
export function recountIndexes(indexes: Indexes): Recount {
  const contents = [...privateField<Map<string, { index: SearchIndex }>>(indexes, "#contents").values()];
  const recounts = contents.map(({ index }) => recountIndex(index));
  const smallHandles = contents.flatMap(({ index }) => [...smallPagesOf(index).values()]);
  const freeSmallBytes = recountArena(privateField(indexes, "#smallPages"), smallHandles).gaps;
  const keptBytes = sum(recounts, ({ gaps }) => Math.min(gaps, keptGapBytesMax));
  const releasableBytes = sum(recounts, ({ gaps }) => gaps) - keptBytes;
  return {
    resident: sum(indexes.all, heapBytesOf) + sum(recounts, ({ resident }) => resident) + freeSmallBytes,
    used: 0,
    gaps: releasableBytes + Math.min(keptBytes + freeSmallBytes, keptGapBytesMax),
  };
}

function recountIndex(index: SearchIndex): Omit<Recount, "used"> {
  const { documents, terms, ordered } = privateField<Content>(index, "#content");
  const parts = [recountRecords(documents.records), recountRecords(terms.records), recountSideTree(ordered)];
  const pageBytes = sum(
    smallPagesOf(index).keys(),
    ({ length }) => overhead.pageBytes + length * overhead.pageShare,
  );
  const markBytes = privateField<Buffer>(index.marks, "#bytes").length;
  return {
    resident: overhead.indexBytes + sum(parts, ({ resident }) => resident) + pageBytes + markBytes,
    gaps: sum(parts, ({ gaps }) => gaps),
  };
}

/** Returns the handle of each small page of an index. */
function smallPagesOf(index: SearchIndex): ReadonlyMap<Buffer, number> {
  return privateField(privateField(index, "#pages"), "#handles");
}

function recountRecords(records: NamedRecords): Recount {
  const handles = privateField<Int32Array>(records, "#handles");
  const slots = recountArena(
    privateField(records, "#arena"),
    [...handles].filter((handle) => handle !== 0),
  );
  const idBytes = handles.byteLength + privateField<Int32Array>(records, "#freeIds").byteLength;
  return { ...slots, resident: slots.resident + idBytes + bytesOfIndex(privateField(records, "#index")) };
}
