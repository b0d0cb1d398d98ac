import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { needsIdempotency } from "../../rdb/idempotency.ts";
import type { GroupValue, PendingValue, StreamState } from "../../rdb/value.ts";
import type { SendCommand } from "../cluster-keys.ts";
import { sendAll, valid } from "../pages.ts";
import { readStreamState } from "../stream-pages.ts";
import { deliveryToleranceMs, isSameStreamState } from "../stream-state.ts";
import { type Sequence, textsOfEntry } from "./sequence.ts";

type Words = readonly RequestArgument[];

/**
 * Changes a stream from `old` to `wanted`. Resolves with the number of differences, or with undefined if the stream
 * must be copied whole, because that is faster or because stream commands cannot produce its state.
 */
export async function patchStream(
  ask: SendCommand,
  key: Buffer,
  old: Sequence,
  wanted: Sequence,
): Promise<number | undefined> {
  const { state, ids, items } = wanted;
  if (state === undefined || state.lacksIdempotentIds) return undefined;
  if (state.idempotency && needsIdempotency(state.idempotency, state.idempotency.ids.length))
    return undefined;
  const deletions: Words[] = [];
  let shared = 0;
  for (const [i, id] of old.ids.entries()) {
    if (shared < ids.length && id.compare(ids[shared]!) === 0) {
      // A recreated stream may have other entries with the same IDs.
      if (old.items[i] !== items[shared++]) return undefined;
    } else if (shared > 0) deletions.push(["XDEL", key, String(id)]);
  }
  const differences = old.ids.length + ids.length - 2 * shared;
  const oldState = await readStreamState(ask, key);
  if (differences === 0 && isSameStreamState(state, oldState)) return 0;
  if (ids.length - shared + deletions.length >= shared) return undefined;

  // XADD fails if an ID is out of order.
  await sendAll(
    ask,
    ids.slice(shared).map((id, i) => ["XADD", key, String(id), ...textsOfEntry(items[shared + i]!)]),
  );
  const { lastId, added, deletedId } = state;
  valid(
    await ask([
      "XSETID",
      key,
      String(lastId),
      "ENTRIESADDED",
      String(added),
      "MAXDELETEDID",
      String(deletedId),
    ]),
  );
  // Entries are deleted last, because XCLAIM ignores those that do not exist.
  await patchGroups(ask, key, oldState, state);
  await sendAll(ask, [["XTRIM", key, "MINID", String(ids[0])], ...deletions]);
  return isSameStreamState(state, await readStreamState(ask, key)) ? differences + 1 : undefined;
}

async function patchGroups(
  ask: SendCommand,
  key: Buffer,
  old: StreamState,
  wanted: StreamState,
): Promise<void> {
  const groups = byName(old.groups);
  for (const group of wanted.groups) {
    const earlier = take(groups, group.name.toString("latin1"));
    const position = [String(group.lastId), "ENTRIESREAD", String(group.read)];
    if (earlier?.read !== group.read || earlier.lastId.compare(group.lastId) !== 0)
      valid(await ask(["XGROUP", earlier === undefined ? "CREATE" : "SETID", key, group.name, ...position]));
    await sendAll(ask, consumerChanges(key, earlier, group, String(wanted.lastId)));
  }
  await sendAll(
    ask,
    [...groups.values()].map(({ name }) => ["XGROUP", "DESTROY", key, name]),
  );
}

/** Yields the commands that update the consumers and pending entries of a group. Their order does not matter. */
function* consumerChanges(
  key: Buffer,
  old: GroupValue | undefined,
  group: GroupValue,
  lastId: string,
): Iterable<Words> {
  const consumers = byName(old?.consumers ?? []);
  const entries = new Map<string, PendingValue & { readonly owner: Buffer }>();
  for (const { name, pending } of consumers.values())
    for (const entry of pending) entries.set(String(entry.id), { ...entry, owner: name });
  for (const { name, pending, seenAt } of group.consumers) {
    const earlier = take(consumers, name.toString("latin1"));
    if (earlier === undefined) yield ["XGROUP", "CREATECONSUMER", key, group.name, name];
    // This reads nothing, but keeps an active consumer from appearing idle.
    else if (seenAt > earlier.seenAt) yield ["XREADGROUP", "GROUP", group.name, name, "STREAMS", key, lastId];
    for (const { id, deliveredAt, deliveries } of pending) {
      const entry = take(entries, String(id));
      // Half of the tolerance remains for the latency of later comparisons.
      const isSame =
        entry?.owner.equals(name) &&
        entry.deliveries === deliveries &&
        Math.abs(entry.deliveredAt - deliveredAt) < deliveryToleranceMs / 2;
      if (isSame) continue;
      const delivery = ["TIME", Math.round(deliveredAt), "RETRYCOUNT", String(deliveries)];
      yield ["XCLAIM", key, group.name, name, 0, String(id), ...delivery, "FORCE", "JUSTID"];
    }
  }
  for (const id of entries.keys()) yield ["XACK", key, group.name, id];
  for (const { name } of consumers.values()) yield ["XGROUP", "DELCONSUMER", key, group.name, name];
}

function byName<T extends { readonly name: Buffer }>(values: readonly T[]): Map<string, T> {
  return new Map(values.map((value) => [value.name.toString("latin1"), value]));
}

function take<T>(values: Map<string, T>, name: string): T | undefined {
  const value = values.get(name);
  values.delete(name);
  return value;
}
