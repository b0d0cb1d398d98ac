import { needsIdempotency } from "../../rdb/idempotency.ts";
import type { GroupValue, PendingValue, StreamState } from "../../rdb/value.ts";
import { deliveryToleranceMs, isSameStreamState } from "../stream-state.ts";
import { editOf, type Words } from "./atomic-edit.ts";
import { type Sequence, textsOfEntry } from "./sequence.ts";

/**
 * Returns the commands that change a stream from `old` and `oldState` to `wanted`. Returns undefined if the stream must be
 * copied whole, because it differs too much or because stream commands cannot produce its state.
 */
export function streamEditOf(
  key: Buffer,
  old: Sequence,
  oldState: StreamState,
  wanted: Sequence,
): Words[] | undefined {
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
  if (old.ids.length === shared && ids.length === shared && isSameStreamState(state, oldState)) return [];
  if (ids.length - shared + deletions.length >= shared) return undefined;

  function* commands(state: StreamState): Iterable<Words> {
    // Only the first XADD can fail, if its ID is out of order. The stream is then unchanged.
    for (let i = shared; i < ids.length; i++) yield ["XADD", key, String(ids[i]), ...textsOfEntry(items[i]!)];
    const counters = ["ENTRIESADDED", String(state.added), "MAXDELETEDID", String(state.deletedId)];
    yield ["XSETID", key, String(state.lastId), ...counters];
    // Entries are deleted last, because XCLAIM ignores those that do not exist.
    yield* groupChanges(key, oldState, state);
    yield ["XTRIM", key, "MINID", String(ids[0])];
    yield* deletions;
  }
  const edit = editOf(commands(state));
  const missing = new Set(edit?.flatMap((words) => (words[0] === "XCLAIM" ? [words[5]] : [])));
  if (missing.size > 0) for (const id of old.ids.concat(ids.slice(shared))) missing.delete(String(id));
  return missing.size === 0 && releasedIn(state) === releasedIn(oldState) ? edit : undefined;
}

/** Identifies the entries that XNACK has released. An edit does not change them. */
function releasedIn({ groups }: StreamState): string {
  return groups
    .flatMap(({ name, released }) =>
      released.map(({ id, deliveries }) => [name.toString("hex"), id, deliveries]),
    )
    .join();
}

function* groupChanges(key: Buffer, old: StreamState, wanted: StreamState): Iterable<Words> {
  const groups = byName(old.groups);
  for (const group of wanted.groups) {
    const earlier = take(groups, group.name.toString("latin1"));
    const position = [String(group.lastId), "ENTRIESREAD", String(group.read)];
    if (earlier?.read !== group.read || earlier.lastId.compare(group.lastId) !== 0)
      yield ["XGROUP", earlier === undefined ? "CREATE" : "SETID", key, group.name, ...position];
    yield* consumerChanges(key, earlier, group, String(wanted.lastId));
  }
  for (const { name } of groups.values()) yield ["XGROUP", "DESTROY", key, name];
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
