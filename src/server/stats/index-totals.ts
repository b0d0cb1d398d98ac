import type { Store } from "../../replica/contract.ts";

/** The figures of all search indexes of a member, for INFO and the metrics. */
export interface IndexTotals {
  count: number;
  /** The numbers of incomplete indexes whose build continues, and whose build has paused. */
  building: number;
  paused: number;
  bytes: number;
  vectorBytes: number;
  /** The number of keys that are not indexed because of an invalid field. */
  failures: number;
}

export function indexTotalsOf({ indexes }: Store): IndexTotals {
  const { all, residentBytes } = indexes;
  const totals = {
    count: all.length,
    building: 0,
    paused: 0,
    bytes: residentBytes,
    vectorBytes: 0,
    failures: 0,
  };
  for (const definition of all) {
    const { progress, isPaused, vectorBytes, failures } = indexes.statisticsOf(definition);
    if (progress < 1) totals[isPaused ? "paused" : "building"]++;
    totals.vectorBytes += vectorBytes;
    totals.failures += failures;
  }
  return totals;
}
