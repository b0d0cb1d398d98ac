import { limits } from "../../../base/limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { readCursor, readScanOptions, type ScanOptions } from "../shared/scan-options.ts";
import { KeyWalk, patternTooCostly, runWalk } from "./key-walk.ts";

export const scanCommands: EngineCommands = {
  scan: { run: scan, since: 1, allocates: "none", event: "none" },
};

function scan(x: Execution): void {
  const cursor = readCursor(x, 1);
  if (cursor === undefined) return;
  const wanted = readScanOptions(x, 2, "type");
  if (wanted === undefined) return;
  // A scan of several batches needs its own writer, because other commands reuse `x.scratch` in between.
  const isOneBatch = wanted.count <= fewKeys || !x.state.rules.generalLimits;
  const merge = x.db === 0 ? x.state.shard.ownership.lastMerged : undefined;
  const walk = new KeyWalk(x, hashOf(cursor, merge), wanted.glob, isOneBatch ? x.scratch : new ReplyWriter());
  walk.kind = wanted.kind;
  if (isOneBatch) {
    walk.advance(wanted.count);
    const next = nextCursor(walk, merge);
    x.work += walk.work;
    for (const steps = reply(x.out, walk, wanted, next); steps.next().done !== true;);
  } else runWalk(x, walk, scanInBatches(x.out, walk, { ...wanted, merge }, x.state.limits.listingBytesMax));
}

/**
 * The largest COUNT that is served by a single batch. With long keys, a batch visits fewer, and the client
 * continues from the cursor.
 */
const fewKeys = 1_000;

function* scanInBatches(
  out: ReplyWriter,
  walk: KeyWalk,
  wanted: ScanOptions & { readonly merge: number | undefined },
  bytesMax: number,
): Steps {
  while (!walk.advance(Math.min(wanted.count - walk.keysPassed, limits.keysPerSlice))) {
    if (walk.keysPassed >= wanted.count || walk.bytes >= bytesMax || wanted.glob?.gaveUp) break;
    yield;
  }
  yield* reply(out, walk, wanted, nextCursor(walk, wanted.merge));
}

/**
 * A cursor is the next 31-bit hash. A merge adds keys with lower hashes, so it must restart the scans in progress.
 * From then on a cursor therefore has this bit set, and its lowest 8 bits are the number of the last merged shard.
 * It stays below 2^32, because clients of a sharded cluster add the slot in the higher bits.
 */
const mergedBit = 2 ** 31;

function hashOf(cursor: number, merge: number | undefined): number {
  if (merge === undefined) return cursor;
  const isCurrent = Math.floor(cursor / mergedBit) === 1 && cursor % limits.shardsMax === merge;
  return isCurrent ? cursor - mergedBit - merge : 0;
}

/** Returns the cursor for the reply. After a merge, first advances to a hash that needs none of the lowest bits. */
function nextCursor(walk: KeyWalk, merge: number | undefined): number {
  if (merge === undefined) return walk.cursor;
  const rounded = (): number => walk.cursor - (walk.cursor % limits.shardsMax);
  for (const from = rounded(); walk.cursor !== 0 && rounded() === from;) walk.advance(1);
  return walk.cursor === 0 ? 0 : mergedBit + rounded() + merge;
}

function* reply(out: ReplyWriter, walk: KeyWalk, { glob }: ScanOptions, cursor: number): Steps {
  if (glob?.gaveUp) {
    out.error(patternTooCostly);
    return;
  }
  out.array(2);
  out.bulkText(String(cursor));
  yield* walk.writeTo(out);
}
