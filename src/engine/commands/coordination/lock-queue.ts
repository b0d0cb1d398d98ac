import { limits } from "../../../base/limits.ts";
import { viewOf } from "../../../base/words.ts";
import { stepsPerQueuedKey } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { RowKey } from "../../state/tables/row-key.ts";
import { Rows, tables } from "../../state/tables/tables.ts";
import { createdOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { reject } from "../shared/errors.ts";

/** A lease in the queue of a lock. */
export interface QueueEntry {
  readonly key: Buffer;
  readonly lease: bigint;
  /** The fencing token: the revision that created the key. */
  readonly token: number;
}

/**
 * The key of a lease in a lock's queue: NAME/LEASE, with the id in hexadecimal. KvClient and etcd clients
 * build the same key.
 */
export function queueKeyOf(name: Buffer, lease: bigint): Buffer {
  return Buffer.concat([name, Buffer.from(`/${BigInt.asUintN(64, lease).toString(16)}`)]);
}

/**
 * Returns the queue of the lock `name`, holder first. Replies with an error and returns undefined if the
 * queue is too long. It reads the table of leased keys, which is already sorted, so the database needs no
 * ordered key index.
 */
export function readQueue(x: Execution, name: Buffer): QueueEntry[] | undefined {
  const prefix = Buffer.concat([Buffer.from([x.db]), name, Buffer.from("/")]);
  const rows = new Rows(x.state.tables);
  const leased: Omit<QueueEntry, "token">[] = [];
  rows.seek(tables.owners, first.clear().rest(prefix, 0, prefix.length));
  for (; rows.isAt(tables.owners); rows.next()) {
    const row = rows.readKey(found).copy();
    if (!row.subarray(0, prefix.length).equals(prefix)) break;
    x.work += stepsPerQueuedKey + row.length;
    if (leased.length === limits.lockQueueLengthMax) return reject(x, queueIsFull);
    leased.push({ key: row.subarray(1), lease: viewOf(rows.readValue(found).copy()).getBigInt64(0) });
  }
  // Looking up an expired key may delete its row from the table, so all rows are read before the first
  // lookup.
  return leased
    .flatMap(({ key, lease }) => {
      const handle = key.equals(queueKeyOf(name, lease)) ? x.keyspace.find(key, 0, key.length) : 0;
      return handle === 0 ? [] : [{ key, lease, token: createdOf(x.keyspace.arena, handle) }];
    })
    .sort((a, b) => a.token - b.token);
}

/** A queue entry of any lock. */
export interface ListedEntry extends QueueEntry {
  readonly db: number;
  readonly name: Buffer;
}

/**
 * Returns the queue entries among one page of the leased keys of all databases, and the cursor of the next
 * page. A cursor is a database number in one byte followed by a key; the empty cursor selects the first page.
 */
export function listQueueEntries(
  x: Execution,
  cursor: Buffer,
): { entries: ListedEntry[]; next: Buffer | undefined } {
  const rows = new Rows(x.state.tables);
  const leased: { row: Buffer; lease: bigint }[] = [];
  rows.seek(tables.owners, first.clear().rest(cursor, 0, cursor.length));
  for (let bytes = 0; rows.isAt(tables.owners); rows.next()) {
    if (
      leased.length === limits.listedLockKeysMax ||
      bytes > limits.listedLockKeysMax * limits.lockNameBytesMax
    )
      break;
    const row = rows.readKey(found).copy();
    bytes += row.length;
    x.work += stepsPerQueuedKey + row.length;
    leased.push({ row, lease: viewOf(rows.readValue(found).copy()).getBigInt64(0) });
  }
  const next = rows.isAt(tables.owners) ? rows.readKey(found).copy() : undefined;
  const entries = leased.flatMap(({ row, lease }) => {
    const [db, key] = [row[0]!, row.subarray(1)];
    const name = key.subarray(0, Math.max(0, key.length - queueKeyOf(Buffer.alloc(0), lease).length));
    if (name.length === 0 || !key.equals(queueKeyOf(name, lease))) return [];
    const keyspace = x.state.keyspaces[db]!;
    const handle = keyspace.peek(key, 0, key.length);
    return handle === 0 ? [] : [{ db, name, key, lease, token: createdOf(keyspace.arena, handle) }];
  });
  return { entries, next };
}

export const queueIsFull: string = `TOO_LARGE ${limits.lockQueueLengthMax} keys with a lease may lie below the name of a lock: let fewer wait, or choose another name`;

const first: RowKey = new RowKey();
const found: Span = new Span();
