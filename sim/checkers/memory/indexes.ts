import type { Content } from "../../../src/engine/indexes/content.ts";
import type { IndexMemory } from "../../../src/engine/indexes/index-memory.ts";
import type { Indexes } from "../../../src/engine/indexes/indexes.ts";
import type { NamedRecords } from "../../../src/engine/indexes/named-records.ts";
import type { SearchIndex } from "../../../src/engine/indexes/search-index.ts";
import { heapBytesOf } from "../../../src/engine/state/indexes/definitions.ts";
import type { Tree } from "../../../src/engine/storage/trees/tree.ts";
import { privateField } from "../census.ts";
import { bytesOfIndex, nodesBelow, type Recount, recountArena, sum } from "./arenas.ts";

/** The estimates of the engine for the objects on the heap, a name's share of the hash table, and the unused share of a small page. */
const overhead = { indexBytes: 2_500, nameBytes: 10, pageBytes: 500, pageShare: 1 / 4 };

/** Recounts the search indexes from their definitions, records and trees. `used` is 0, since no snapshot has their content. */
export function recountIndexes(indexes: Indexes): Recount {
  const memory = privateField<IndexMemory>(indexes, "#memory");
  const all = [...privateField<Map<string, { index: SearchIndex }>>(indexes, "#contents").values()];
  const contents = all.map(({ index }) => privateField<Content>(index, "#content"));
  const live = new Set(contents.flatMap(({ documents, terms }) => [documents.records, terms.records]));
  const owners = memory.recordOwners.items.filter((owner) => owner !== undefined) as NamedRecords[];
  const dropped = owners.filter((owner) => !live.has(owner));
  const roots = contents.map(({ ordered }) => {
    const { root, height } = privateField<Tree>(ordered, "#tree");
    return [root, height, 4] as const;
  });
  const records = recountArena(memory.records, [...live].flatMap(handlesOf));
  const pages = privateField<object>(memory, "#pages");
  const smallPages = privateField<ReadonlyMap<Buffer, number>>(pages, "#handles");
  const pageOverhead = sum(
    smallPages.keys(),
    ({ length }) => overhead.pageBytes + length * overhead.pageShare,
  );
  const freeSmallBytes = recountArena(privateField(pages, "#small"), [...smallPages.values()]).gaps;
  const nodes = recountArena(privateField(memory.nodes, "#arena"), nodesBelow(memory.nodes, roots));
  const ownBytes = sum(
    all,
    ({ index }) => overhead.indexBytes + privateField<Buffer>(index.marks, "#bytes").length,
  );
  const sharedBytes =
    records.resident + nodes.resident + pageOverhead + freeSmallBytes + bytesOfIndex(memory.names);
  return {
    resident: sum(indexes.all, heapBytesOf) + ownBytes + sum(owners, idBytesOf) + sharedBytes,
    used: 0,
    gaps:
      records.gaps +
      nodes.gaps +
      freeSmallBytes +
      sum(dropped, (owner) => idBytesOf(owner) + owner.size * overhead.nameBytes),
  };
}

function handlesOf(records: NamedRecords): number[] {
  return [...privateField<Int32Array>(records, "#handles")].filter((handle) => handle !== 0);
}

function idBytesOf(records: NamedRecords): number {
  return sum(["#handles", "#freeIds"], (name) => privateField<Int32Array>(records, name).byteLength);
}
