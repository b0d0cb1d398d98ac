import { createHash, randomUUID } from "node:crypto";
import { batchesOf, editOf, type Words } from "./atomic-edit.ts";

/** The number of consecutive equal items that end a difference. One is not enough, because items may repeat. */
const anchorItems = 4;
/** Each command that changes the interior of a list scans it. Beyond these counts, the rest is rewritten. */
const replacementsMax = 5_000;
const insertionsMax = 100;

/** Replaces the old items in [from, to) with `items`. */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly items: readonly string[];
}

/**
 * Returns the commands that change a list from `old` to `wanted`, whose items are latin1 text. Returns undefined if
 * the lists have nothing in common, or differ too much for one edit.
 */
export function listEditOf(
  key: Buffer,
  old: readonly string[],
  wanted: readonly string[],
): Words[] | undefined {
  const edits = editsOf(old, wanted);
  return edits[0]?.from === 0 && edits[0].to === old.length ? undefined : editOf(commandsOf(key, old, edits));
}

function* commandsOf(key: Buffer, old: readonly string[], edits: Edit[]): Iterable<Words> {
  const head = edits[0]?.from === 0 ? edits.shift() : undefined;
  const tail = edits.at(-1)?.to === old.length ? edits.pop() : undefined;
  if (tail !== undefined) yield ["LTRIM", key, 0, tail.from - 1];
  yield* interiorCommandsOf(key, old, edits);
  if (head !== undefined) yield ["LTRIM", key, head.to, -1];
  for (const items of batchesOf(head?.items.toReversed() ?? [])) yield ["LPUSH", key, ...items.map(bufferOf)];
  for (const items of batchesOf(tail?.items ?? [])) yield ["RPUSH", key, ...items.map(bufferOf)];
}

/** LINSERT and LREM address items by value, so their positions are first set to unique markers. */
function* interiorCommandsOf(key: Buffer, old: readonly string[], edits: readonly Edit[]): Iterable<Words> {
  const [removed, pivot] = [randomUUID(), randomUUID()];
  for (const { from, to, items } of edits)
    for (let at = from; at < to; at++) yield ["LSET", key, at, bufferOf(items[at - from] ?? removed)];
  for (const { from, to, items } of edits.toReversed()) {
    const inserted = items.slice(to - from);
    if (inserted.length === 0) continue;
    yield ["LSET", key, to, pivot];
    for (const item of inserted) yield ["LINSERT", key, "BEFORE", pivot, bufferOf(item)];
    yield ["LSET", key, to + inserted.length, bufferOf(old[to]!)];
  }
  if (edits.some(({ from, to, items }) => items.length < to - from)) yield ["LREM", key, 0, removed];
}

/** Returns ascending edits with unchanged items between them. Takes linear time, so they may not be minimal. */
function editsOf(old: readonly string[], wanted: readonly string[]): Edit[] {
  const edits: Edit[] = [];
  let [from, at, replacements, insertions] = [0, 0, 0, 0];
  while (from < old.length || at < wanted.length) {
    if (old[from] === wanted[at]) {
      from++;
      at++;
      continue;
    }
    let [to, end] = nextAnchor(old, from, wanted, at);
    if (from > 0) {
      replacements += to - from;
      insertions += Math.max(0, end - at - (to - from));
    }
    if (replacements > replacementsMax || insertions > insertionsMax) [to, end] = [old.length, wanted.length];
    edits.push({ from, to, items: wanted.slice(at, end) });
    [from, at] = [to, end];
  }
  return edits;
}

/** Returns the nearest positions at which the lists agree again, or their ends. */
function nextAnchor(
  old: readonly string[],
  from: number,
  wanted: readonly string[],
  at: number,
): [number, number] {
  const [inOld, inWanted] = [new Map<string, number>(), new Map<string, number>()];
  const visit = (
    items: readonly string[],
    index: number,
    own: Map<string, number>,
    other: Map<string, number>,
  ): number | undefined => {
    if (index >= items.length) return undefined;
    const anchor = createHash("sha256")
      .update(JSON.stringify(items.slice(index, index + anchorItems)))
      .digest("binary");
    if (!own.has(anchor)) own.set(anchor, index);
    return other.get(anchor);
  };
  for (let i = 0; from + i < old.length || at + i < wanted.length; i++) {
    const end = visit(old, from + i, inOld, inWanted);
    if (end !== undefined) return [from + i, end];
    const to = visit(wanted, at + i, inWanted, inOld);
    if (to !== undefined) return [to, at + i];
  }
  return [old.length, wanted.length];
}

function bufferOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}
