import Table from "cli-table3";
import pc from "picocolors";
import { type Comparison, comparisonsOf } from "../comparison.ts";
import { format } from "../format.ts";
import type { Results } from "../results.ts";
import { disturbanceSentence, quickSentence } from "./sentences.ts";

const noLines = Object.fromEntries(
  ["top", "bottom", "left", "right", "mid"].flatMap((side) =>
    [side, `${side}-mid`, `${side}-left`, `${side}-right`].map((name) => [name, ""]),
  ),
);

/** Formats all metrics as a table for the terminal. */
export function table({ rows, subject = "kvorum" }: Results): string {
  const head = ["row", "metric", subject, "peer", "ratio (min–max)", "better"];
  const lines = new Table({
    head: head.map(pc.bold),
    chars: { ...noLines, middle: " " },
    style: { head: [], border: [] },
    colAligns: ["left", "left", "right", "right", "right", "left"],
  });
  let lastRow = "";
  for (const comparison of comparisonsOf(rows)) {
    lines.push(cellsOf(comparison, comparison.row === lastRow ? "" : comparison.row));
    lastRow = comparison.row;
  }
  return lines.toString();
}

function cellsOf({ figure, ours, peer, ratio }: Comparison, row: string): string[] {
  return [
    row,
    figure.name,
    format.value(ours.median, figure.unit),
    peer === undefined ? "" : format.value(peer.median, figure.unit),
    ratio === undefined ? "" : format.ratioSpread(ratio),
    figure.better,
  ];
}

/** Lists lost or failed writes, and the reasons not to rely on these results. */
export function warnings({ rows, isQuick }: Results): string {
  const disturbed = rows.flatMap((row) => {
    const sentence = disturbanceSentence(row);
    return sentence === undefined ? [] : `${row.name}: ${sentence}`;
  });
  const failures = comparisonsOf(rows)
    .filter(({ figure, ours }) => (figure.unit === "writes" || figure.unit === "errors") && ours.max > 0)
    .map(({ row, figure, ours }) => pc.red(`${row}, ${figure.name}: ${format.value(ours.max, figure.unit)}`));
  return [...(isQuick ? [quickSentence] : []), ...disturbed, ...failures].join("\n");
}
