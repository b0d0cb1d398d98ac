import { readSession } from "../../state/sessions/session-chunk.ts";
import { joinEndedSessions, mayHostSession, type Ownership } from "../../state/shard/ownership.ts";
import { noSlots, type SlotRange, unusedCopy } from "../../state/shard/session-slots.ts";
import type { State } from "../../state/state.ts";
import type { FinalState } from "./batch.ts";

/** Adds a session of a merge's source to the target, or adds its replies to the target's copy. */
export function importSession({ sessions, shard, users }: State, body: Buffer): void {
  const { session, end } = readSession(body, 0);
  const { id } = session;
  if (!sessions.has(id)) {
    shard.sessionSlots.set(id, mayHostSession(shard.ownership, id) ? unusedCopy : noSlots);
    if (end < body.length) users.sessionOwners.set(id, body.subarray(end));
  }
  sessions.merge(session);
}

/** Restricts each session to the slots for which the target has all of its replies, once the source is frozen. */
export function restrictSessions({ sessions, shard, revision }: State, final: FinalState): void {
  const [target, source] = [shard.ownership, final.ownership];
  const inSource = new Map(final.sessions.map(([id, slots]) => [id, slots]));
  for (const { id } of sessions.all()) {
    const lower = within(target, shard.sessionSlots.get(id));
    const upper = inSource.has(id) || mayHostSession(source, id) ? within(source, inSource.get(id)) : noSlots;
    const [first, last] = join(lower, upper);
    if (first !== target.first || last !== source.last) shard.sessionSlots.set(id, [first, last]);
    else if (!shard.sessionSlots.isUnusedCopy(id)) shard.sessionSlots.set(id, undefined);
  }
  // The source's open sessions are here now, so all its others have ended.
  const ended = { ...source.endedSessions, [source.shard]: revision };
  shard.updateImport({ endedSessions: joinEndedSessions(target.importing?.endedSessions, ended) });
}

function within({ first, last }: Ownership, slots: SlotRange = [first, last]): SlotRange {
  return [Math.max(first, slots[0]), Math.min(last, slots[1])];
}

/** Returns the union of two ranges if they are adjacent, and otherwise the first that is not empty. */
function join(lower: SlotRange, upper: SlotRange): SlotRange {
  if (lower[0] > lower[1]) return upper;
  return lower[1] + 1 === upper[0] && upper[0] <= upper[1] ? [lower[0], upper[1]] : lower;
}
