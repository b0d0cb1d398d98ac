import { inspectSource, letterPageSource } from "../../src/client/jobs/listing-scripts.ts";
import { type Census, countJobs, countSource, retrySource } from "../../src/client/jobs/queue-scripts.ts";
import { siblingSuffixOf } from "../../src/protocol/sibling-suffix.ts";
import { type Argument, call, callAll, Failure, failureOf, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { batchesOf, scanKeys } from "../keys/scan.ts";
import { type Bytes, bytesOf, compareNames, wire } from "../parts/bytes.ts";
import { items, pairs, shown } from "../parts/text.ts";

/** The jobs of one consumer group. `group` is undefined if the queue has none yet. */
export interface GroupRow extends Census {
  readonly queue: Bytes;
  readonly group: Bytes | undefined;
  /** The number of jobs in the queue, which all its groups share. */
  readonly size: number;
  /** Whether the row instead counts the dead letters of all groups that were removed. */
  readonly isRemoved?: boolean;
}

export interface DeadLetter {
  readonly id: string;
  readonly fields: Readonly<Partial<Record<string, Bytes>>>;
}

/** Finds the queues of a database among about `keysMax` keys. */
export async function findQueues(
  db: number,
  keysMax: number,
  isWanted: () => boolean,
): Promise<{ readonly names: readonly Bytes[]; readonly isComplete: boolean }> {
  const found = new Set<Bytes>();
  let isComplete = false;
  for await (const { keys, scanned, isLast } of scanKeys(db, "*", "stream")) {
    for (const batch of batchesOf(keys, 200)) {
      const replies = await callAll(cluster.base, db, batch.map(inspection));
      // A user may be allowed to access only some of the keys.
      const failed = replies
        .filter(isError)
        .find(({ error }) => !/^NOPERM .*access a key|^NOPERM .* key$/.test(error));
      if (failed !== undefined) throw failureOf(failed);
      for (const [i, name] of batch.entries()) if (Array.isArray(replies[i])) found.add(name);
    }
    isComplete = isLast;
    if (scanned >= keysMax || !isWanted()) break;
  }
  return { names: [...found].sort(compareNames), isComplete };
}

export async function isQueue(db: number, key: Bytes): Promise<boolean> {
  return Array.isArray(await call(cluster.base, db, ...inspection(key)));
}

/** Counts the jobs of each group of a queue, with up to `callsMax` requests for each. */
export async function readGroups(db: number, queue: Bytes, callsMax: number): Promise<readonly GroupRow[]> {
  const [size, names, letters] = items(await call(cluster.base, db, ...inspection(queue)));
  if (size === undefined) return [];
  const rows: GroupRow[] = [];
  for (const group of items(names).length === 0 ? [undefined] : items(names).map(bytesOf)) {
    const keys = [wire(queue), sibling(queue, `delayed:${group ?? ""}`), sibling(queue, "dead")];
    const words = ["EVAL_RO", countSource, keys.length, ...keys, wire(group ?? "")];
    const census = await countJobs((cursors) => call(cluster.base, db, ...words, ...cursors), callsMax);
    rows.push({ ...census, queue, group, size: Number(size) });
  }
  const counted = rows.reduce((sum, { counts }) => sum + counts.dead, 0);
  if (Number(letters) <= counted || rows.some(({ hasMoreDead }) => hasMoreDead)) return rows;
  // A second look tells the letters of removed groups from those that were retried or deleted meanwhile.
  const [, , remaining = 0] = items(await call(cluster.base, db, ...inspection(queue)));
  if (Number(remaining) < Number(letters)) return rows;
  const counts = { waiting: 0, delayed: 0, running: 0, dead: Number(letters) - counted };
  return [...rows, { ...rows[0]!, counts, hasMoreJobs: false, group: undefined, isRemoved: true }];
}

/** Reads up to `count` dead letters of one group or of all, newest first, starting at the ID `from`. */
export async function readDeadLetters(
  { db, queue, group }: { readonly db: number; readonly queue: Bytes; readonly group: Bytes | undefined },
  from: string,
  count: number,
): Promise<{ readonly rows: readonly DeadLetter[]; readonly next: string | undefined }> {
  const words = [sibling(queue, "dead"), from, count, ...(group === undefined ? [] : [wire(group)])];
  const [page, next] = items(await call(cluster.base, db, "EVAL_RO", letterPageSource, 1, ...words));
  const rows = items(page)
    .map(items)
    .map(([id, texts]) => ({
      id: shown(id),
      fields: Object.fromEntries(pairs(texts).map(([name, value]) => [shown(name), bytesOf(value)])),
    }));
  return { rows, next: next === undefined ? undefined : shown(next) };
}

export async function retryDeadLetter(db: number, queue: Bytes, id: string): Promise<void> {
  if ((await call(cluster.base, db, "EVAL", retrySource, 2, wire(queue), sibling(queue, "dead"), id)) === 0)
    throw new Failure("This dead letter has already been retried or deleted.");
}

export async function deleteDeadLetter(db: number, queue: Bytes, id: string): Promise<void> {
  if ((await call(cluster.base, db, "XDEL", sibling(queue, "dead"), id)) === 0)
    throw new Failure("This dead letter has already been retried or deleted.");
}

function inspection(key: Bytes): Argument[] {
  return ["EVAL_RO", inspectSource, 2, wire(key), sibling(key, "dead")];
}

export function sibling(key: Bytes, role: Bytes): Argument {
  return wire(key + siblingSuffixOf(key, role));
}
