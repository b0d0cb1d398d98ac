import { hasChanged, type Operation, type ReadMode } from "../history/history.ts";
import { type Violation, Violations } from "./checker.ts";
import { type Evidence, whyUnexplained } from "./evidence.ts";
import { showOperation } from "./show.ts";

/**
 * Invariant 8: linearizable and quorum reads see every write that was acknowledged before they started, and
 * none that started after they ended. A single revision in between must explain all their replies, also in a
 * transaction. A write that changed nothing, such as a DEL of a missing key, counts as a read.
 */
export function checkReads(evidence: Evidence, mode: Exclude<ReadMode, "stale">): readonly Violation[] {
  const { realTime, timeline } = evidence;
  const violations = new Violations(`${mode}-reads`);
  for (const read of readsOf(evidence.history, mode)) {
    const floor = realTime.floorAt(read.start);
    const window = { from: floor.revision, to: realTime.ceilingAt(read.end).revision };
    if (timeline.match(read, window) !== undefined) continue;
    const why =
      floor.because === undefined
        ? "no write was acknowledged before"
        : `after ${showOperation(floor.because)}`;
    violations.add(whyUnexplained(timeline, read, window, why));
  }
  return violations.all;
}

/** Returns the completed operations in this mode that changed nothing. */
export function readsOf(history: readonly Operation[], mode: ReadMode): Operation[] {
  return history.filter((one) => one.mode === mode && one.outcome === "known" && hasChanged(one) === false);
}
