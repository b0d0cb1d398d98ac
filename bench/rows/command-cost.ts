import { makers, shareOfTime } from "../../test/support/engine/costly-transactions.ts";
import type { Figure, Findings, Goal } from "../results.ts";
import type { Bench, Row } from "../row.ts";

/**
 * A transaction blocks all clients. It is rolled back when it reaches its time limit, and the rollback takes
 * additional time.
 */
const goal: Goal = { on: "value", limit: 2 };

const warmUps = 3;

export const commandCost: Row = {
  name: "command-cost",
  work: "The longest allowed transactions of each kind of command, executed by the engine in this process: CPU time relative to the 20 ms limit of a transaction",
  peer: "none",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const figures: Figure[] = [];
  for (const [what, make] of Object.entries(makers)) {
    // Warm up, since code is slow until it is compiled.
    for (let i = 0; i < warmUps; i++) shareOfTime(make);
    const { ours, peer } = await bench.inPairs(what, async () => shareOfTime(make), undefined);
    figures.push({ name: what, unit: "x", better: "lower", ours, peer, goal });
  }
  return {
    figures,
    charts: [],
    remarks: [
      "1.00x is the time limit of a transaction. A transaction that exceeds it is rolled back, and the rollback is included.",
    ],
  };
}
