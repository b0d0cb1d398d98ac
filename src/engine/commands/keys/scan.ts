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
  const walk = new KeyWalk(x, cursor, wanted.glob, isOneBatch ? x.scratch : new ReplyWriter());
  walk.kind = wanted.kind;
  if (isOneBatch) {
    walk.advance(wanted.count);
    x.work += walk.work;
    for (const steps = reply(x.out, walk, wanted); steps.next().done !== true; );
  } else runWalk(x, walk, scanInBatches(x.out, walk, wanted, x.state.limits.listingBytesMax));
}

/**
 * The largest COUNT that is served by a single batch. With long keys, a batch visits fewer, and the client
 * continues from the cursor.
 */
const fewKeys = 1_000;

function* scanInBatches(out: ReplyWriter, walk: KeyWalk, wanted: ScanOptions, bytesMax: number): Steps {
  while (!walk.advance(Math.min(wanted.count - walk.keysPassed, limits.keysPerSlice))) {
    if (walk.keysPassed >= wanted.count || walk.bytes >= bytesMax || wanted.glob?.gaveUp) break;
    yield;
  }
  yield* reply(out, walk, wanted);
}

function* reply(out: ReplyWriter, walk: KeyWalk, { glob }: ScanOptions): Steps {
  if (glob?.gaveUp) {
    out.error(patternTooCostly);
    return;
  }
  out.array(2);
  out.bulkText(String(walk.cursor));
  yield* walk.writeTo(out);
}
