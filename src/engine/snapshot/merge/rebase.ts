import { limits } from "../../../base/limits.ts";
import { streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { kinds, smallShapes, treeShapes } from "../../storage/trees/head.ts";
import { Item, type Shape } from "../../storage/trees/item.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { blocksPart, deliveryOrderPart } from "../../structures/streams/rows.ts";

/** Converts a deadline to the cluster time of a shard that is `offsetMs` ahead. Absolute deadlines are unaffected. */
export function rebaseDeadline(deadline: number, offsetMs: number): number {
  return deadline > 0 ? Math.min(Math.max(1, deadline + offsetMs), limits.deadlineMsMax) : deadline;
}

/** Converts the cluster times in a copy of a collection's items: field TTLs, and the idle times of consumer groups. */
export function rebaseItems(items: Buffer, shape: Shape, offsetMs: number): void {
  const isHash = shape === smallShapes[kinds.hash] || shape === treeShapes[kinds.hash];
  if (offsetMs === 0 || !(isHash || shape === treeShapes[kinds.stream])) return;
  pack.open(items, viewOf(items), 0, items.length, 0, shape);
  for (; pack.at < pack.end; pack.forward()) {
    pack.readItem(pack.at, item);
    if (!isHash) rebaseStreamRow(item, offsetMs);
    else if (item.deadline > 0) {
      item.deadline = rebaseDeadline(item.deadline, offsetMs);
      pack.overwrite(item);
    }
  }
}

/**
 * Converts the times in the rows of delivery-order.ts, consumer.ts and pending.ts in structures/streams. Entries and
 * idempotent IDs have wall times, which stay the same.
 */
function rebaseStreamRow({ high: part, key, value }: Item, offsetMs: number): void {
  const rebase = (at: number, isLittleEndian: boolean): void => {
    const timeMs = key.view.getFloat64(at, isLittleEndian);
    if (timeMs > realTimeMsMin) key.view.setFloat64(at, timeMs + offsetMs, isLittleEndian);
  };
  if (part === deliveryOrderPart) {
    if (key.length > streamIdBytes) rebase(key.from + 4, false);
  } else if (part > deliveryOrderPart && part < 0) {
    rebase(value.from + 4, true);
    rebase(value.from + 12, true);
  } else if (part > 0 && part < blocksPart && key.length > 0 && value.length > 0)
    rebase(value.from + 4, true);
}

/** Times before 1973 are markers, such as "never" or XCLAIM TIME 0, and must keep their values and their order. */
const realTimeMsMin = 99_999_999_000;
const pack = new Pack();
const item = new Item();
