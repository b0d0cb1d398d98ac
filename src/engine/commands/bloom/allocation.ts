import { limits } from "../../../base/limits.ts";
import { type FilterLayer, totalOf } from "../../../rdb/bloom/header.ts";
import { stepsPerBuiltLayer, stepsPerNewChunk } from "../../costs.ts";
import { refusesMemory } from "../../executor/command-work.ts";
import { refusesGrowth } from "../../executor/database-limits.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { requestGrowth } from "../../executor/write-memory.ts";
import type { Filter } from "../../structures/bloom/filter.ts";
import { chunkNodeBytes } from "../../structures/strings/string-reader.ts";
import { isLimited } from "../limit-copies.ts";

export const filterTooLarge: string = `TOO_LARGE a Bloom filter may have ${limits.filterBytesMax / 2 ** 20} MiB and 1,074 layers: divide the items among several filters, or choose another capacity, expansion or error rate`;

/** Runs `steps`, which append these layers, in slices if they are large. Replies with an error instead if they do not fit. */
export function withNewLayers(
  x: Execution,
  layers: readonly FilterLayer[],
  steps: (x: Execution, budget: Budget) => Steps,
): void {
  const bytes = totalOf(layers, "bytes");
  // A size in proportion to the request was accounted for when the command was admitted.
  if (bytes > requestGrowth(x.args)) {
    const { growthLimit, isInTransaction } = x.state;
    if (refusesMemory(x, bytes) || refusesGrowth(x, bytes)) return;
    if (!growthLimit.admitLayers(bytes, isLimited(x))) {
      x.out.error(
        `OOM the Bloom filter needs another ${bytes} bytes, which do not fit into 'maxmemory': free memory, raise the limit, or use a smaller filter`,
      );
      return;
    }
    if (!isInTransaction) growthLimit.commit();
  }
  runJob(x, { isolation: "write", elements: layers.length, bytes, steps });
}

/** Appends layers to a filter. They are empty without `bitmaps`. */
export function* appendLayers(
  filter: Filter,
  budget: Budget,
  layers: readonly FilterLayer[],
  bitmaps: readonly Buffer[] = [],
): Steps {
  for (const [i, layer] of layers.entries()) {
    if (budget.spend(stepsPerBuiltLayer)) yield;
    for (const bytes of filter.append(layer, bitmaps[i]))
      if (budget.spend(Math.ceil((bytes * stepsPerNewChunk) / chunkNodeBytes))) yield;
  }
}
