import { type Violation, Violations } from "./checker.ts";
import type { Evidence } from "./evidence.ts";
import { showOperation } from "./show.ts";

/**
 * Invariant 13 and the real-time part of invariant 8. No two writes have the same revision, so no two lock
 * holders share a fencing token. A write that started after another was acknowledged has a higher revision.
 */
export function checkRevisions({ realTime }: Evidence): readonly Violation[] {
  const violations = new Violations("revisions");
  for (const [i, write] of realTime.changes.entries()) {
    const before = realTime.changes[i - 1];
    if (before?.revision === write.revision)
      violations.add(`Two writes have one revision:\n  ${showOperation(before!)}\n  ${showOperation(write)}`);
    const { revision, because } = realTime.floorAt(write.start);
    if (because !== undefined && revision > write.revision!)
      violations.add(
        `A later write has a lower revision:\n  ${showOperation(because)}\n  ${showOperation(write)}`,
      );
  }
  return violations.all;
}
