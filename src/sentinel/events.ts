import type { Address } from "../base/address.ts";

/** A follower, or the Sentinel port of a member. */
export interface Instance extends Address {
  readonly runId: string;
  /** Whether this member can reach the instance. */
  readonly isUp: boolean;
}

/**
 * A sample of what this member knows about the cluster. Events are derived from the difference between two
 * samples.
 */
export interface ClusterSample {
  /** The current leader; undefined while none is known. */
  readonly leader: Address | undefined;
  /** The current leader, or else the last known one. */
  readonly lastLeader: Address | undefined;
  readonly replicas: readonly Instance[];
  readonly sentinels: readonly Instance[];
  /** The number of voters in a majority. */
  readonly quorum: number;
}

export type SentinelEvent = readonly [channel: string, message: string];

/** Returns the events between two samples, with the names and order that Redis Sentinel uses. */
export function eventsBetween(master: string, before: ClusterSample, now: ClusterSample): SentinelEvent[] {
  const events: SentinelEvent[] = [];
  const { lastLeader: former } = before;
  if (former === undefined || now.lastLeader === undefined) return [];
  if (before.leader !== undefined && now.leader === undefined) {
    const down = `master ${master} ${formatHostPort(former)}`;
    events.push(["+sdown", down], ["+odown", `${down} #quorum ${now.quorum}/${now.quorum}`]);
  }
  const hasMoved = !isSame(former, now.lastLeader);
  if (before.leader === undefined && now.leader !== undefined && !hasMoved) {
    const back = `master ${master} ${formatHostPort(former)}`;
    events.push(["-sdown", back], ["-odown", back]);
  }
  if (hasMoved)
    events.push(["+switch-master", `${master} ${formatHostPort(former)} ${formatHostPort(now.lastLeader)}`]);
  const suffix = `@ ${master} ${formatHostPort(now.lastLeader)}`;
  // After a failover, Redis Sentinel forgets all replicas and discovers them again.
  const replicasBefore = hasMoved ? [] : before.replicas;
  events.push(
    ...changesOf("slave", replicasBefore, now.replicas, suffix, (one) => `${one.host}:${one.port}`),
    ...changesOf("sentinel", before.sentinels, now.sentinels, suffix, ({ runId }) => runId),
  );
  return events;
}

/** Returns the events for instances that are new, or have become unreachable or reachable. */
function changesOf(
  type: "slave" | "sentinel",
  before: readonly Instance[],
  now: readonly Instance[],
  masterSuffix: string,
  nameOf: (one: Instance) => string,
): SentinelEvent[] {
  return now.flatMap((one) => {
    const known = before.find((other) => isSame(one, other));
    const text = `${type} ${nameOf(one)} ${formatHostPort(one)} ${masterSuffix}`;
    const events: SentinelEvent[] = known === undefined ? [[`+${type}`, text]] : [];
    if (one.isUp !== (known?.isUp ?? true)) events.push([one.isUp ? "-sdown" : "+sdown", text]);
    return events;
  });
}

function formatHostPort({ host, port }: Address): string {
  return `${host} ${port}`;
}

function isSame(a: Address, b: Address): boolean {
  return a.host === b.host && a.port === b.port;
}
