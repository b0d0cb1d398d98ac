import { type Load, redisBenchmark, redisBenchmarkCommand, type Target } from "../load/redis-benchmark.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench } from "../row.ts";
import { type Case, findingsOf, sharedCoresRemark } from "./measured.ts";

/** Functions that return the current leader of each side. */
export interface Sides {
  readonly ours: () => Promise<Target>;
  readonly peer: () => Promise<Target>;
}

/** A quick run divides the number of requests by this factor. */
const quickDivisor = 4;

/** Runs SET with redis-benchmark on two clusters whose servers share their cores with the load generator. */
export async function measureSets(
  bench: Bench,
  { ours, peer }: Sides,
  loads: readonly Load[],
): Promise<Findings> {
  const cases: Case[] = [];
  for (const full of loads) {
    const load = bench.isQuick ? { ...full, requests: full.requests / quickDivisor } : full;
    const label = `c${load.connections} P${load.pipeline}`;
    bench.started(shown(pinned(sharedCores, redisBenchmarkCommand("PORT", load))));
    const on = (side: () => Promise<Target>) => async () => redisBenchmark(await side(), load, sharedCores);
    cases.push({ label, runs: await bench.inWarmPairs(label, on(ours), on(peer)) });
  }
  return findingsOf(cases, [sharedCoresRemark(cases, bench.peerName)]);
}
