import { EverydayLoad } from "../load/everyday/load.ts";
import { connections, times } from "../load/everyday/workload.ts";
import { workloads } from "../load/everyday/workloads.ts";
import { warmUp } from "../load/warm-up.ts";
import { pick } from "../pairs.ts";
import { meanName } from "../report/published.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { geometricMean } from "../statistics.ts";

/** Many short runs that alternate follow the changing speed of a machine better than a few long ones. */
const runMs = 120;
const pairsFactor = 3;
/** The workloads share most of their code, so a shorter plateau than in other rows ends the warm-up of each. */
const plateauMs = 2_000;

export const commands: Row = {
  name: "commands",
  work: `CPU time of ${workloads.length} everyday operations, ${connections} pipelining connections; one warm node in memory on one core`,
  peer: "Redis without persistence",
  run: measure,
};

/** All workloads use the same two processes, because V8 optimizes less for a server that executes many commands. */
async function measure(bench: Bench): Promise<Findings> {
  await using ourServer = await bench.startKvorum();
  await using peerServer = await bench.startPeer();
  const pairs = bench.isQuick ? bench.pairs : bench.pairs * pairsFactor;
  const figures: Figure[] = [];
  for (const workload of workloads.filter(({ name }) => bench.wants(meanName) || bench.wants(name))) {
    using ours = await EverydayLoad.open(ourServer, workload);
    using peer = await EverydayLoad.open(peerServer, workload);
    for (const load of [ours, peer]) {
      const needsWarmUp = !bench.isQuick && (load === ours || bench.peerName !== "Redis");
      if (needsWarmUp) await warmUp(() => load.run(runMs), plateauMs);
      else await load.run(runMs);
    }
    const runs = await bench.inPairs(
      workload.name,
      () => ours.run(runMs),
      () => peer.run(runMs),
      pairs,
    );
    figures.push(
      figureOf(
        workload.name,
        pick(runs, (run) => run.cpuMicrosPerOp),
      ),
    );
  }
  const groups = figures.map(({ name, ours, peer }) => ({ label: name, ours, peer }));
  const meanOf = (side: "ours" | "peer"): number[] =>
    times(pairs, (pair) => geometricMean(figures.map((figure) => figure[side][pair]!)));
  const mean =
    figures.length === workloads.length
      ? [figureOf(meanName, { ours: meanOf("ours"), peer: meanOf("peer") })]
      : [];
  return {
    figures: [...mean, ...figures],
    charts: [{ kind: "bars", title: "CPU per operation", unit: "µs/op", groups }],
  };
}

function figureOf(name: string, runs: Pick<Figure, "ours" | "peer">): Figure {
  return { name, unit: "µs/op", better: "lower", ...runs };
}
