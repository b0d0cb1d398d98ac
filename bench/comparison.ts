import type { Figure, RowResult } from "./results.ts";
import { ratios, type Spread, spreadOf } from "./statistics.ts";

/** One metric of kvorum and the peer, summarized over all pairs of runs. */
export interface Comparison {
  readonly row: string;
  readonly figure: Figure;
  readonly ours: Spread;
  readonly peer: Spread | undefined;
  /** Undefined if the peer was not measured, or if one of its values is 0. */
  readonly ratio: Spread | undefined;
}

export function comparisonsOf(rows: readonly RowResult[]): Comparison[] {
  return rows.flatMap((row) => row.figures.map((figure) => compare(row.name, figure)));
}

export function compare(row: string, figure: Figure): Comparison {
  const peer = figure.peer.length > 0 ? spreadOf(figure.peer) : undefined;
  const ratio = peer === undefined || peer.min === 0 ? undefined : spreadOf(ratios(figure.ours, figure.peer));
  return { row, figure, ours: spreadOf(figure.ours), peer, ratio };
}
