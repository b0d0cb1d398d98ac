import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerChange } from "../../costs.ts";
import { deleteEntry } from "./entries.ts";
import { EntryWalk } from "./entry-walk.ts";
import { Group } from "./group.ts";
import { Pending } from "./pending.ts";
import { groupsPart, IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";
import { countEntriesBefore, type Trim, trimBlocksBefore } from "./trim.ts";

/**
 * The fields of a consumer group that determine which entries it still needs: its internal number and last
 * delivered ID.
 */
export type Reader = Pick<Group, "number" | "lastId">;

export function readGroups(stream: Stream): readonly Reader[] {
  const groups: Group[] = [];
  stream.seek(groupsPart);
  for (; stream.isAt(groupsPart); stream.tree.leaf.forward()) {
    const group = new Group();
    group.read(stream);
    groups.push(group);
  }
  return groups;
}

/** Whether any group has the entry pending or has yet to receive it. */
export function isNeeded(stream: Stream, id: StreamId, groups: readonly Reader[]): boolean {
  return groups.some(({ number, lastId }) => id.compare(lastId) > 0 || pending.find(stream, number, id));
}

/**
 * Trims with DELREF or ACKED, and adds the CPU cost to `counter.work`. Removes whole blocks up to the first
 * pending entry, and then single entries for up to `lookupsMax` lookups. Returns the number of
 * entries removed. The caller must then call `Stream.save`.
 */
export function trimByReferences(
  stream: Stream,
  trim: Trim,
  counter: { work: number },
  lookupsMax: number,
): number {
  const { metadata } = stream;
  const { length } = metadata;
  if (trim.by === "nothing" || length === 0 || (trim.by === "length" && length <= trim.length)) return 0;
  const groups = readGroups(stream);
  const isAcked = trim.references === "acked";
  const last = lastTrimmable(trim, groups);
  trimBlocksBefore(stream, trim, firstPending(stream, groups, last));
  const lengthBeforeSingles = metadata.length;
  const deletedId = new StreamId().assign(metadata.deletedId);
  const blockId = new StreamId().fill(-1);
  const id = new StreamId();
  const lookups = Math.max(1, groups.length);
  counter.work += groups.length * stepsPerChange;
  for (let left = lookupsMax; left > 0 && walk.seek(stream, id, left < lookupsMax); left -= lookups) {
    id.assign(walk.id);
    const isFarEnough = trim.by === "length" ? metadata.length <= trim.length : id.compare(trim.id) >= 0;
    if (isFarEnough || id.compare(last) > 0) break;
    // As in Redis, stop before a block unless removing all its entries stays within LIMIT.
    const isNewBlock = blockId.compare(walk.block.firstId) !== 0;
    if (isNewBlock && trim.limit > 0 && length - metadata.length + walk.block.count > trim.limit) break;
    blockId.assign(walk.block.firstId);
    counter.work += (1 + lookups) * stepsPerChange;
    if (!isAcked || !isNeeded(stream, id, groups)) {
      deleteEntry(stream, id, metadata.length < lengthBeforeSingles);
      if (!isAcked)
        for (const { number } of groups) if (pending.find(stream, number, id)) pending.remove(stream);
    }
    if (!id.forward()) break;
  }
  // Trimming must not advance the greatest deleted ID; only commands such as XDEL do.
  metadata.deletedId.assign(deletedId);
  return length - metadata.length;
}

/**
 * Whether `trimByReferences` would finish an exact trim within `lookupsMax` lookups, after `added` entries have
 * been appended. Changes nothing.
 */
export function canFinishTrim(stream: Stream, trim: Trim, added: 0 | 1, lookupsMax: number): boolean {
  const { length } = stream.metadata;
  if (trim.by === "nothing" || length === 0 || (trim.by === "length" && length + added <= trim.length))
    return true;
  const groups = readGroups(stream);
  const entriesMax = Math.ceil(lookupsMax / Math.max(1, groups.length));
  if (length <= entriesMax) return true;
  const last = lastTrimmable(trim, groups);
  const end = firstPending(stream, groups, last);
  const id = new StreamId().fill(-1);
  // A new entry may keep the last block from being removed as a whole.
  if (added > 0 && walk.seekBack(stream, id) && walk.id.compare(end) < 0) end.assign(walk.id);
  let left = length - countEntriesBefore(stream, trim, end, id);
  for (let examined = 0; left > 0 && walk.seek(stream, id, examined > 0); examined++) {
    id.assign(walk.id);
    const isFarEnough = trim.by === "length" ? left + added <= trim.length : id.compare(trim.id) >= 0;
    if (isFarEnough || id.compare(last) > 0) break;
    if (examined === entriesMax) return false;
    if (trim.references !== "acked" || !isNeeded(stream, id, groups)) left--;
    if (!id.forward()) break;
  }
  return true;
}

/** Returns the greatest ID that a trim may remove. ACKED keeps the entries that a group has yet to receive. */
function lastTrimmable(trim: Trim, groups: readonly Reader[]): StreamId {
  const last = new StreamId().fill(-1);
  if (trim.references === "acked")
    for (const { lastId } of groups) if (lastId.compare(last) < 0) last.assign(lastId);
  return last;
}

/** Returns the smallest ID that is pending in any group, or `otherwise` if that is smaller. */
function firstPending(stream: Stream, groups: readonly Reader[], otherwise: StreamId): StreamId {
  const least = new StreamId().assign(otherwise);
  const found = new StreamId();
  // A pending ID may refer to an entry that was already deleted, so search from the stream's first existing
  // entry.
  if (!walk.seek(stream, found)) return least;
  firstKey.of(walk.id);
  for (const { number } of groups) {
    stream.seek(number, firstKey);
    if (!stream.isAt(number)) continue;
    if (stream.readRowId(found).compare(least) < 0) least.assign(found);
  }
  return least;
}

const pending: Pending = new Pending();
const walk: EntryWalk = new EntryWalk();
const firstKey: IdKey = new IdKey();
