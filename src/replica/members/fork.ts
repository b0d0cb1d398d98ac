import { KvorumError } from "../../base/errors.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import type { Founder } from "../../engine/state/shard/ownership.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { StoredHardState } from "../../log/directory/hard-state.ts";
import type { Identity } from "../../log/directory/identity.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { decodeMemberMetadata } from "../../peers/member-metadata.ts";
import type { Clock } from "../../platform/clock.ts";
import { type Configuration, encodeConfiguration } from "../../raft/configuration.ts";
import type { EntryId, PlacedConfiguration } from "../../raft/types.ts";
import { encodeCall } from "../caller.ts";
import type { Consensus } from "../consensus/consensus.ts";

/** The new shard that this node founds with the other learners of a split. */
export interface Fork {
  readonly ticket: number;
  readonly shard: number;
  readonly founders: readonly Founder[];
}

/**
 * Returns the new shard if the entry that was just applied has frozen its slots and names this node. A node that
 * has already joined the shard applies that entry like any other.
 */
export function takeFork(engine: Engine, { nodeId, incarnation, group }: Identity): Fork | undefined {
  const split = engine.shard.takeFrozen();
  if (split?.founders === undefined || split.ticket === group) return undefined;
  const { ticket, shard, founders } = split;
  const own = founders.find(({ id }) => id === nodeId);
  return decodeMemberMetadata(own?.about ?? "")?.incarnation === incarnation
    ? { ticket, shard, founders }
    : undefined;
}

/** Whether this node is a learner of a split that has been prepared, and so is about to found the new shard. */
export function isAboutToFork({ shard }: Engine, { members }: Configuration, nodeId: string): boolean {
  const { split } = shard.ownership;
  if (split === undefined) return false;
  return decodeMemberMetadata(members.find(({ id }) => id === nodeId)?.about ?? "")?.split === split.ticket;
}

/**
 * Replaces the parent's entries after `last`, which froze the slots, with the first two of the new shard. Every
 * founder writes the same two, so their logs match. The durable steps are:
 *
 *     commit index = `last` ─► configuration, KVORUM SHARD FORK ─► the new group in the identity
 *
 * After a crash before the last step, recovery replays up to `last` and repeats them all. That is safe, because
 * the node exchanges no message with the new shard until then.
 */
export async function writeFork(
  directory: DataDirectory,
  log: Wal,
  { ticket, founders }: Fork,
  { index, term }: EntryId,
  timeMs: number,
): Promise<{ readonly hardState: StoredHardState; readonly placed: PlacedConfiguration }> {
  const saved = await directory.hardState();
  const hardState = { term: saved.term, vote: saved.vote, commit: index, commitTerm: term };
  // The vote that `electSoon` will ask for is saved now, so that the election needs no further write. A vote that
  // is saved but never sent is harmless, and may be overwritten.
  const vote = founders[0]!.id;
  await directory.saveHardState(
    saved.vote === vote ? hardState : { ...hardState, term: saved.term + 1, vote },
  );
  const members = founders.map(({ id, about }) => ({ id, isVoter: true, about }));
  const configuration = { members: members.sort((a, b) => (a.id < b.id ? -1 : 1)) };
  const command = encodeCall(["KVORUM", "SHARD", "FORK", ticket]);
  log.appendAll([
    { term, index: index + 1, kind: entryKinds.configuration, payload: encodeConfiguration(configuration) },
    { term, index: index + 2, kind: entryKinds.commands, payload: encodeEntry(Math.max(0, timeMs), command) },
  ]);
  await log.sync();
  if (log.stableIndex !== index + 2)
    throw new KvorumError("MISCONF", "the first entries of the new shard could not be written");
  await directory.enterGroup(ticket);
  return { hardState, placed: { index: index + 1, configuration } };
}

const attemptMs = 5;
/** How much later than its predecessor each founder starts, so that they do not split the vote. */
const staggerMs = 60;
const attemptsMsMax = 1_000;

/** Starts the first election of a new shard without waiting for the election timeout, since its slots are frozen. */
export function electSoon(consensus: Consensus, { founders }: Fork, clock: Clock): void {
  const { id, term } = consensus.status();
  // A sole voter has already elected itself.
  if (founders.length === 1) return;
  const rank = founders.findIndex((founder) => founder.id === id);
  const startMs = clock.monotonicMs();
  const timer = clock.every(attemptMs, () => {
    const elapsedMs = clock.monotonicMs() - startMs;
    const hasBegun = consensus.term !== term || consensus.leaderId !== undefined;
    if (hasBegun || elapsedMs > attemptsMsMax) timer.cancel();
    else if (elapsedMs >= rank * staggerMs) consensus.campaign();
  });
}
