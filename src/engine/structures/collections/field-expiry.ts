import { Arguments } from "../../../protocol/arguments.ts";
import { hasExpired } from "../../storage/keys/apply-context.ts";
import { clusterTimeOf } from "../../storage/keys/deadline.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countPassed, seekAbsolute, seekRelative } from "../../storage/trees/deadline-order.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Elements, type Writer } from "./elements.ts";

/** Counts the fields of a hash that have expired and are not removed yet. */
export function countExpired(elements: Elements): number {
  const { context } = elements.keyspace;
  const expired = countUpTo(elements, context.now);
  if (context.estimate > context.now && countUpTo(elements, context.estimate) > expired)
    context.metOverdue = true;
  return expired;
}

function countUpTo({ isTree, members, pack, count, keyspace }: Elements, timeMs: number): number {
  const { wallAheadMs } = keyspace.context;
  if (isTree) return countPassed(members, timeMs, wallAheadMs);
  let passed = 0;
  let at = pack.first;
  for (let slot = 0; slot < count; slot++, at = pack.after(at)) {
    const deadline = pack.deadlineAt(at);
    if (deadline !== 0 && clusterTimeOf(deadline, wallAheadMs) <= timeMs) passed++;
  }
  return passed;
}

/**
 * Removes up to `limit` expired fields from the hash with the earliest deadline, and deletes the key if it
 * becomes empty. Returns the number of fields removed.
 */
export function removeExpiredFields(keyspace: Keyspace, limit: number): number {
  const { expiring } = keyspace;
  const handle = expiring.first();
  elements.openAt(noCommand, keyspace, handle, 0);
  expiring.leave(handle);
  let removed = 0;
  for (; removed < limit && seekExpired(); removed++) elements.remove();
  if (elements.count > 0) expiring.enter(elements.handle);
  return removed;
}

/** Moves to a field that has expired. Returns false if there is none. */
function seekExpired(): boolean {
  const { keyspace, members, item, count } = elements;
  if (elements.isTree) {
    if (
      !hasExpired(keyspace.context, seekRelative(members)) &&
      !hasExpired(keyspace.context, seekAbsolute(members))
    )
      return false;
    members.leaf.readKey(members.leaf.at, item.key);
    return elements.find();
  }
  for (let slot = 0; slot < count; slot++) {
    elements.seekRank(slot);
    const { pack } = elements;
    if (hasExpired(keyspace.context, pack.deadlineAt(pack.at))) return true;
  }
  return false;
}

const elements: Elements = new Elements(kinds.hash);
/**
 * A stand-in for the running command. `Elements` needs one to write, but no command runs when fields expire.
 */
const noCommand: Writer = { args: new Arguments(), changed: false };
