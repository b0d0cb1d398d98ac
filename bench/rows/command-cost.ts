import { makers, shareOfTime } from "../../test/support/engine/costly-transactions.ts";
import type { Figure, Findings, Goal } from "../results.ts";
import type { Bench, Row } from "../row.ts";

/** A transaction holds up all clients: it is undone once it has taken its time, and to undo it takes some more. */
const goal: Goal = { on: "value", limit: 2 };

const warmUps = 3;

export const commandCost: Row = {
  name: "command-cost",
  work: "Transactions as long as may be, of each kind of command, carried out by the engine in this process: processor time over the 20 ms that a transaction may take",
  peer: "none",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const figures: Figure[] = [];
  for (const [what, make] of Object.entries(makers)) {
    // New code is slow at first.
    for (let i = 0; i < warmUps; i++) shareOfTime(make);
    const { ours, peer } = await bench.inPairs(what, async () => shareOfTime(make), undefined);
    figures.push({ name: what, unit: "x", better: "lower", ours, peer, goal });
  }
  return {
    figures,
    charts: [],
    remarks: [
      "1.00x is all of the time that a transaction may take. One that would take more is undone, which counts, too.",
    ],
  };
}
