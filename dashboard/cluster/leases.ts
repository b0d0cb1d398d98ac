import type { Value } from "../../src/http/api.ts";
import { type Bytes, bytesOf, compareNames, label, wire } from "../parts/bytes.ts";
import { fields, items, shown } from "../parts/text.ts";
import { call, callAll, Failure, isError, isForbidden } from "./ask.ts";
import { cluster } from "./cluster.ts";
import { fromEachMember } from "./each-member.ts";

/** The client that last used a lease. */
export interface Holder {
  readonly member: string;
  readonly address: string;
  readonly name: string;
  readonly command: string;
  readonly idleMs: number;
}

/** The holders by lease ID. Undefined if the user may not list clients. */
export type Holders = ReadonlyMap<string, Holder> | undefined;

export interface Lease {
  /** In decimal. An ID may have 64 bits. */
  readonly id: string;
  readonly ttlMs: number;
  readonly grantedMs: number;
  readonly keyCount: number;
  readonly firstKeys: readonly { readonly db: number; readonly key: Bytes }[];
}

interface Queue {
  readonly db: number;
  readonly name: Bytes;
  /** The holder, followed by the waiters. */
  readonly queue: { readonly lease: string; readonly token: number }[];
}

export interface Lock extends Queue {
  readonly ttlMs: number;
  /** The start of the holder's value, such as the candidate of an election. */
  readonly value: Bytes;
}

export interface LocksPage {
  readonly locks: readonly Lock[];
  readonly total: number;
  /** False if the search ended before the last leased key. */
  readonly isComplete: boolean;
  readonly holders: Holders;
}

export const locksPerPage = 50;
export const shownWaiters = 2;

export async function readLeases(
  cursor: string | undefined,
): Promise<{ leases: readonly Lease[]; next: string | undefined; holders: Holders }> {
  const [next, page] = items(await call(cluster.base, cluster.unsplitDatabase, "LEASE", "LIST", cursor ?? 0));
  const leases = items(page).map((one) => {
    const lease = fields(one);
    return {
      ...{ id: shown(lease.id), ttlMs: Number(lease.ttl), grantedMs: Number(lease["granted-ttl"]) },
      keyCount: Number(lease["key-count"]),
      firstKeys: items(lease["first-keys"])
        .map(items)
        .map(([db, key]) => ({ db: Number(db), key: bytesOf(key) })),
    };
  });
  return { leases, next: shown(next) || undefined, holders: await readHolders(leases.map(({ id }) => id)) };
}

/** Reads one page of the locks whose names contain `filter`, with at most `callsMax` calls of LOCK LIST. */
export async function readLocks(filter: string, offset: number, callsMax: number): Promise<LocksPage> {
  const queues = new Map<string, Queue>();
  let cursor: Value = "";
  for (let calls = 0; cursor !== null && calls < callsMax; calls++) {
    const reply = items(
      await call(cluster.base, cluster.unsplitDatabase, "LOCK", "LIST", wire(bytesOf(cursor))),
    );
    cursor = reply[0] ?? null;
    for (const entry of items(reply[1]).map(fields)) {
      const [db, name] = [Number(entry.db), bytesOf(entry.name)];
      if (!label(name).toLowerCase().includes(filter.toLowerCase())) continue;
      const id = `${String.fromCharCode(db)}${name}/`;
      if (!queues.has(id)) queues.set(id, { db, name, queue: [] });
      queues.get(id)!.queue.push({ lease: shown(entry.lease), token: Number(entry.token) });
    }
  }
  // The holder of a queue that continues after the cursor is not known yet.
  const rest = bytesOf(cursor);
  const all = [...queues].flatMap(([id, queue]) => (rest.startsWith(id) ? [] : queue));
  const page = all
    .sort((a, b) => compareNames(a.name, b.name) || a.db - b.db)
    .slice(offset, offset + locksPerPage);
  for (const { queue } of page) queue.sort((a, b) => a.token - b.token);
  const leases = page.flatMap(({ queue }) => queue.slice(0, 1 + shownWaiters).map(({ lease }) => lease));
  const [locks, holders] = await Promise.all([withDetails(page), readHolders(leases)]);
  return { locks, holders, total: all.length, isComplete: cursor === null };
}

/** Formats a lease ID as etcdctl and the keys of a lock's queue do. */
export function hexId(lease: string): string {
  return BigInt.asUintN(64, BigInt(lease)).toString(16);
}

async function withDetails(queues: readonly Queue[]): Promise<Lock[]> {
  if (queues.length === 0) return [];
  const commands = queues.flatMap(({ db, name, queue: [first] }) => [
    ["SELECT", db],
    ["LEASE", "TTL", first!.lease],
    ["GETRANGE", wire(`${name}/${hexId(first!.lease)}`), 0, 400],
  ]);
  const replies = await callAll(cluster.base, 0, commands);
  return queues.map((queue, i) => {
    const [, ttl, value = null] = replies.slice(3 * i, 3 * i + 3);
    return { ...queue, ttlMs: Math.max(0, Number(ttl) || 0), value: isError(value) ? "" : bytesOf(value) };
  });
}

async function readHolders(leases: readonly string[]): Promise<Holders> {
  if (leases.length === 0) return new Map();
  try {
    const found = await fromEachMember(async (base, member) =>
      items(await call(base, 0, "CLIENT", "LEASES", ...leases)).flatMap((reply, i): [string, Holder][] => {
        if (reply === null) return [];
        const { addr, name, cmd, idle } = fields(reply);
        const holder = {
          member,
          address: shown(addr),
          name: shown(name),
          command: shown(cmd),
          idleMs: Number(idle),
        };
        return [[leases[i]!, holder]];
      }),
    );
    // The last entry for a lease wins: the latest use, preferring a renewal or lock to a mere LEASE SET.
    const rank = ({ command }: Holder): number => (command === "lease|set" ? 0 : 1);
    return new Map(found.sort(([, a], [, b]) => rank(a) - rank(b) || b.idleMs - a.idleMs));
  } catch (error) {
    if (error instanceof Failure && isForbidden({ error: error.message })) return undefined;
    throw error;
  }
}
