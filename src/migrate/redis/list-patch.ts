import { createHash, randomUUID } from "node:crypto";
import type { SendCommand } from "../cluster-keys.ts";
import { partBytesMax } from "../key-writer.ts";
import { sendAll, valid } from "../pages.ts";

/** The number of consecutive equal items that end a difference. One is not enough, because items may repeat. */
const anchorItems = 4;
/** Each command that changes the interior of a list scans it. Beyond these counts, the rest is rewritten. */
const replacementsMax = 5_000;
const insertionsMax = 100;
/** The assumed overhead of an item in a command, which limits the number of arguments. */
const itemBytes = 50;

/** Replaces the old items in [from, to) with `items`. */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly items: readonly string[];
}

/**
 * Changes a list from `old` to `wanted`, whose items are latin1 text. Resolves with the number of differences, or
 * with undefined if the lists have nothing in common.
 */
export async function patchList(
  ask: SendCommand,
  key: Buffer,
  old: readonly string[],
  wanted: readonly string[],
): Promise<number | undefined> {
  const edits = editsOf(old, wanted);
  const count = edits.length;
  const head = edits[0]?.from === 0 ? edits.shift() : undefined;
  if (head?.to === old.length) return undefined;
  const tail = edits.at(-1)?.to === old.length ? edits.pop() : undefined;
  if (tail !== undefined) valid(await ask(["LTRIM", key, 0, tail.from - 1]));
  await editInterior(ask, key, old, edits);
  if (head !== undefined) valid(await ask(["LTRIM", key, head.to, -1]));
  for (const part of partsOf(head?.items.toReversed() ?? [])) valid(await ask(["LPUSH", key, ...part]));
  for (const part of partsOf(tail?.items ?? [])) valid(await ask(["RPUSH", key, ...part]));
  return count;
}

/** LINSERT and LREM address items by value, so their positions are first set to unique markers. */
async function editInterior(
  ask: SendCommand,
  key: Buffer,
  old: readonly string[],
  edits: readonly Edit[],
): Promise<void> {
  const [removed, pivot] = [randomUUID(), randomUUID()];
  await sendAll(
    ask,
    edits.flatMap(({ from, to, items }) =>
      Array.from({ length: to - from }, (_, i) => ["LSET", key, from + i, bufferOf(items[i] ?? removed)]),
    ),
  );
  for (const { from, to, items } of edits.toReversed()) {
    const inserted = items.slice(to - from);
    if (inserted.length === 0) continue;
    valid(await ask(["LSET", key, to, pivot]));
    for (const item of inserted) valid(await ask(["LINSERT", key, "BEFORE", pivot, bufferOf(item)]));
    valid(await ask(["LSET", key, to + inserted.length, bufferOf(old[to]!)]));
  }
  if (edits.some(({ from, to, items }) => items.length < to - from))
    valid(await ask(["LREM", key, 0, removed]));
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

function* partsOf(items: readonly string[]): Iterable<Buffer[]> {
  for (let at = 0; at < items.length; ) {
    const from = at;
    for (let bytes = 0; at < items.length && bytes < partBytesMax; at++)
      bytes += items[at]!.length + itemBytes;
    yield items.slice(from, at).map(bufferOf);
  }
}

function bufferOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}
