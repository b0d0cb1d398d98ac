import { restoredRevision } from "../../log/check/restore.ts";
import type { Clock } from "../../platform/clock.ts";
import type { History } from "./history.ts";
import { raisedRevision, readLandmarks } from "./landmarks.ts";

/**
 * Returns a revision above all that the clusters in a source can have issued. It does not depend on the target, so
 * a second restore from that source also exceeds the revisions of the first.
 */
export async function revisionFloor(histories: readonly History[], clock: Clock): Promise<number> {
  const known: { readonly revision: number; readonly createdWallMs: number }[] = [];
  for (const history of histories) {
    for (const { meta, wallMs } of history.bases)
      known.push({ revision: meta.revision, createdWallMs: wallMs });
    const newest = history.bases.at(-1);
    if (newest !== undefined && history.divergence === undefined)
      known.push({ revision: await highestRaise(history, newest.meta.index), createdWallMs: newest.wallMs });
  }
  return Math.max(...known.map((one) => restoredRevision(one, clock.wallMs())));
}

/** Returns the highest revision that an import has set with ETCD RAISE after `index`, which elapsed time does not bound. */
async function highestRaise(history: History, index: number): Promise<number> {
  let highest = 0;
  for await (const entry of readLandmarks(history, index)) highest = Math.max(highest, raisedRevision(entry));
  return highest;
}
