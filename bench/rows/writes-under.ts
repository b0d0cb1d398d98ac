import { setTimeout as pause } from "node:timers/promises";
import type { Protocol } from "../load/write-lane.ts";
import { type Waits, WriteLoad, writeLoadCommand } from "../load/write-load.ts";
import type { Pairs } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import type { Cluster, MemberSpec } from "../peers/cluster.ts";
import { etcdCall } from "../peers/etcd-cluster.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Chart, Figure } from "../results.ts";
import type { Bench } from "../row.ts";
import { percentile } from "../statistics.ts";

/** Five clients for each of the three members. */
const clients = 15;
const paceMs = 5;
/** The quiet period between two faults. */
const calmMs = 300;

/** A description of the write load for the report. */
export const writesInWords: string = `${clients} clients spread over the members, each pausing ${paceMs} ms after an acknowledgement; a request times out after 500 ms and is retried on the next member`;

/** A fault that is injected into a cluster `count` times. */
export interface Fault {
  readonly count: number;
  /** Injects the fault on the leader. The clients' waits are collected when this resolves. */
  strike(leader: MemberSpec, cluster: Cluster): Promise<void>;
  /** Repairs the fault and resolves when the cluster is healthy. */
  heal?(leader: MemberSpec, cluster: Cluster): Promise<void>;
}

/** What a cluster's clients experienced across all faults. */
export interface Seen {
  /** The longest interval without an acknowledgement, for each fault and client. */
  readonly longestMs: readonly number[];
  /** The same intervals, but only for the clients of the member that the fault hit. */
  readonly longestOfStruckMs: readonly number[];
  readonly errors: number;
  readonly acknowledged: number;
  /** The number of acknowledged writes that were missing at the end. */
  readonly lost: number;
}

export async function writesUnder(
  bench: Bench,
  protocol: Protocol,
  cluster: Cluster,
  { count, strike, heal }: Fault,
): Promise<Seen> {
  const options = { protocol, ports: cluster.specs.map(({ port }) => port), clients, paceMs };
  bench.started(shown(pinned(sharedCores, writeLoadCommand("PORT,PORT,PORT", options))));
  using load = new WriteLoad(options);
  const all: number[] = [];
  const ofStruck: number[] = [];
  let errors = 0;
  for (let i = 1; i <= count; i++) {
    bench.note(`${protocol === "etcd" ? "etcd" : "kvorum"}, ${i} of ${count}`);
    await load.returnHome();
    await pause(calmMs);
    const leader = await cluster.leader();
    await load.mark();
    await strike(leader, cluster);
    const waits = await load.report();
    await heal?.(leader, cluster);
    all.push(...waits.longestMs);
    ofStruck.push(...waitsAt(cluster.specs.indexOf(leader), cluster.specs.length, waits));
    errors += waits.errors;
  }
  const acknowledged = await load.stop();
  const lost = acknowledged - (await keysIn(protocol, (await cluster.leader()).port));
  return { longestMs: all, longestOfStruckMs: ofStruck, errors, acknowledged, lost };
}

function waitsAt(spec: number, specs: number, { longestMs }: Waits): number[] {
  return longestMs.filter((_, client) => client % specs === spec);
}

/** Counts all keys. The cluster started empty, and each acknowledged write created one key. */
async function keysIn(protocol: Protocol, port: number): Promise<number> {
  if (protocol === "redis") return Number(await ask(port, "DBSIZE"));
  const range = { key: "AA==", range_end: "AA==", count_only: true };
  return Number(((await etcdCall(port, "kv/range", range)) as { count?: string }).count ?? 0);
}

export function figuresOf({ ours, peer }: Pairs<Seen>): Figure[] {
  const of = (get: (seen: Seen) => number): Pairs<number> => ({ ours: ours.map(get), peer: peer.map(get) });
  const wait = (name: string, get: (seen: Seen) => number): Figure => {
    return { name, unit: "ms", better: "lower", ...of(get) };
  };
  return [
    wait("p50", (seen) => percentile(seen.longestMs, 50)),
    wait("p99", (seen) => percentile(seen.longestMs, 99)),
    wait("longest", (seen) => percentile(seen.longestMs, 100)),
    wait("p50, clients of the leader", (seen) => percentile(seen.longestOfStruckMs, 50)),
    {
      ...({ name: "acknowledged, lost", unit: "writes", better: "lower" } as const),
      ours: ours.map((seen) => seen.lost),
      // A ratio with 0 is undefined, so the remark reports the peer's losses instead.
      peer: [],
    },
  ];
}

export function chartsOf({ ours, peer }: Pairs<Seen>): Chart[] {
  const of = (label: string, get: (seen: Seen) => number) => {
    return { label, ours: ours.map(get), peer: peer.map(get) };
  };
  const at = (percent: number) => (seen: Seen) => percentile(seen.longestMs, percent);
  return [
    {
      kind: "bars",
      title: "Longest time without an acknowledgement",
      unit: "ms",
      groups: [of("p50", at(50)), of("p99", at(99)), of("longest", at(100))],
    },
  ];
}

/** Reports the sample sizes, since percentiles of few samples mean little. */
export function seenRemark({ ours, peer }: Pairs<Seen>, peerName: string): string {
  const words = (name: string, { longestMs, acknowledged, lost }: Seen): string =>
    `${name}: ${longestMs.length / clients} times, ${acknowledged} writes acknowledged, ${lost} of them lost`;
  const sides = [...ours.map((seen) => words("kvorum", seen)), ...peer.map((seen) => words(peerName, seen))];
  return `Percentiles are over all clients and repetitions. ${sides.join("; ")}.`;
}
