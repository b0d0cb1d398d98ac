import { KvorumError } from "../../base/errors.ts";
import { readBatchTime } from "../../engine/executor/batch.ts";
import { entryKinds } from "../../log/entry.ts";
import { decodeWallAhead } from "../../replica/apply/wall-time-entry.ts";
import { type Base, type History, isoTime } from "./history.ts";
import { readLandmarks } from "./landmarks.ts";

/** Rejects with KvorumError if the clock was set back across `wallMs`, so that two states have that time. */
export async function refuseAmbiguousTime(history: History, wallMs: number): Promise<void> {
  const covering = history.extents.find(({ coveredWallMs }) => coveredWallMs >= wallMs);
  for (const [at, base] of history.bases.entries()) {
    const next = history.bases[at + 1];
    if (next !== undefined && !mayHaveStep(base, next, wallMs, covering?.lastIndex)) continue;
    let aheadMs = base.meta.wallAheadMs ?? 0;
    for await (const { index, kind, payload } of readLandmarks(history, base.meta.index, next?.meta.index)) {
      if (kind !== entryKinds.wallTime) continue;
      const fromMs = readBatchTime(payload) + aheadMs;
      aheadMs = decodeWallAhead(payload);
      const toMs = readBatchTime(payload) + aheadMs;
      if (toMs <= wallMs && wallMs < fromMs)
        throw new KvorumError(
          "ERR",
          `${isoTime(wallMs)} is ambiguous, because the clock was set back from ${isoTime(fromMs)} to ${isoTime(toMs)} at entry ${history.shard > 0 ? `${history.shard}:` : ""}${index}: specify --before, with an entry of each shard`,
        );
    }
  }
}

/** Whether the log between two bases must be searched. Reading all of an archive would take too long. */
function mayHaveStep(base: Base, next: Base, wallMs: number, coveringIndex: number = -1): boolean {
  const wasSetBack = (next.meta.wallAheadMs ?? 0) < (base.meta.wallAheadMs ?? 0);
  // A clock that was ahead only between the bases shows in the time that a file claims to cover.
  const claimsTime = base.meta.index <= coveringIndex && coveringIndex < next.meta.index;
  return wasSetBack || claimsTime || (base.wallMs <= wallMs && wallMs < next.wallMs);
}
