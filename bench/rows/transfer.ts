import { setTimeout as pause } from "node:timers/promises";
import { ask } from "../peers/ask.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startVoters } from "./cluster-peers.ts";
import { chartsOf, figuresOf, seenRemark, writesInWords, writesUnder } from "./writes-under.ts";

const transfers = 30;
const quickTransfers = 5;
/** Requests that a transfer delays have completed by then. */
const settledMs = 300;

export const transfer: Row = {
  name: "transfer",
  work: `Repeated leadership transfer under load: the longest time without an acknowledgement, for each client. Three nodes that sync every write on a majority; ${writesInWords}`,
  peer: "none",
  writesData: true,
  isCluster: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using cluster = await startVoters(bench);
  const seen = await writesUnder(bench, "redis", cluster, {
    count: bench.isQuick ? quickTransfers : transfers,
    strike: async (leader) => {
      await ask(leader.port, "KVORUM", "TRANSFER");
      await pause(settledMs);
    },
  });
  const alone = { ours: [seen], peer: [] };
  return {
    figures: [
      ...figuresOf(alone),
      {
        ...({ name: "refused or broken", unit: "errors", better: "lower", peer: [] } as const),
        ours: [seen.errors],
      },
    ],
    charts: chartsOf(alone),
    remarks: [seenRemark(alone, "")],
  };
}
