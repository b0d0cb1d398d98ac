import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { StoredHardState } from "../../log/directory/hard-state.ts";
import { scanLog } from "../../log/wal/scan.ts";
import { findTruncatedEnd } from "../../log/wal/truncated-end.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Logger } from "../../platform/logger.ts";
import { type Configuration, decodeConfiguration } from "../../raft/configuration.ts";
import { isAloneIn } from "../members/members.ts";
import type { Base } from "./recovery.ts";

/**
 * Repairs a log whose last segments are truncated or missing, so that the leader can resend their entries.
 * Resolves with false and changes nothing if the damage is of another kind or this node is the only voter.
 * `base` is the loaded snapshot, and `first` is the initial cluster membership.
 */
export async function repairLostLogEnd(
  directory: DataDirectory,
  base: Base,
  first: Configuration,
  logger: Logger,
): Promise<boolean> {
  const { disk, path, identity } = directory;
  const hardState = await directory.hardState();
  let end = await findTruncatedEnd(disk, path);
  if (end === undefined || hardState.term === 0) return false;
  const { configurations, fault } = await scanLog({ disk, directory: path });
  const newest = configurations.findLast(({ index }) => index > base.index);
  const members = newest === undefined ? (base.configuration ?? first) : decodeConfiguration(newest.payload);
  if (fault?.isForeign || isAloneIn(members, identity.nodeId)) return false;
  // Record the loss first, because a repaired log shows no trace of it. Only the snapshot is now known to be
  // committed (see `committedIndex`).
  const { term, vote, commit } = hardState;
  await directory.saveHardState({ term, vote, commit: Math.min(commit, base.index), lostEntries: { term } });
  for (; end !== undefined; end = await findTruncatedEnd(disk, path)) {
    logger.error(`the end of the log is lost (${end.description}): continuing with the entries before it`);
    if (end.repair === undefined) {
      await directory.beginLog(base);
      break;
    }
    await end.repair();
  }
  return true;
}

/**
 * Returns the last index known to be committed at startup. Losing the end of the log can bring back
 * uncommitted entries that a leader had overwritten, so the saved commit index is trusted only if its term
 * still matches.
 */
export function committedIndex({ commit, commitTerm }: StoredHardState, log: Wal, base: Base): number {
  if (commit <= base.index || commit > log.lastIndex) return base.index;
  return commitTerm === undefined || commitTerm === log.termOf(commit) ? commit : base.index;
}

/** Whether the log has lost acknowledged entries and has not received them again: see LostEntries. */
export function isMissingEntries({ lostEntries }: StoredHardState, log: Wal, base: Base): boolean {
  return lostEntries !== undefined && (log.termOf(log.lastIndex) ?? base.term) <= lostEntries.term;
}
