import { compare } from "../comparison.ts";
import { format } from "../format.ts";
import type { Figure, Results, RowResult } from "../results.ts";
import { selectionsOf } from "./published.ts";
import { disturbanceSentence } from "./sentences.ts";

/** The metrics whose ratios follow that of a throughput in its line. A table of the manual may omit the last ones. */
const columns = ["CPU", "p99"];
const manualColumns = [...columns, "CPU of the busiest member"];

/** Replaces the lines of the manual's tables that `results` has metrics for, and keeps the other selected lines. */
export function updateTables(manual: string, { rows }: Results): string {
  const table = /^(### (.+)\n(\|.+)\n\|.+\n)((?:\|.+\n)*)/gm;
  return manual.replace(table, (text, start: string, title: string, head: string, body: string) => {
    const lines = selectionsOf(title, rows)?.map(([name, metric, label, peerName]) => {
      const workload = `${label} (\`${name.replace(/-valkey$/, "")}\``;
      const row = rows.find((each) => each.name === name);
      const figure = row?.figures.find((each) => each.name === metric);
      if (row === undefined || figure === undefined)
        return body
          .split(/^/m)
          .find((line) => line.startsWith(`| ${workload}`) && line.includes(`| ${peerName}`));
      const cells = [
        `${workload}${disturbedMark(row)})`,
        ...cellsOf(row, figure, `${peerName}: `, manualColumns),
      ];
      return lineOf(cells.slice(0, head.split("|").length - 2));
    });
    return lines === undefined ? text : start + lines.join("");
  });
}

/** Formats all metrics as the lines of one table. */
export function metricLines({ rows }: Results): string {
  const lines = rows.flatMap((row) => {
    const inColumns = row.figures.flatMap((figure) => relatedOf(row, figure, columns));
    return [
      [`**${row.work}; ${row.peer}** (\`${row.name}\`${disturbedMark(row)})`, "", "", "", "", ""],
      ...row.figures
        .filter((figure) => !inColumns.includes(figure))
        .map((figure) => [figure.name.replace(/ throughput$/, ""), ...cellsOf(row, figure, "", columns)]),
    ];
  });
  return lines.map(lineOf).join("");
}

function cellsOf(row: RowResult, figure: Figure, peerPrefix: string, related: readonly string[]): string[] {
  const { ours, peer, ratio } = compare(row.name, figure);
  return [
    format.value(ours.median, figure.unit),
    peer === undefined ? "" : peerPrefix + format.value(peer.median, figure.unit),
    ratio === undefined ? "" : format.ratioSpread(ratio),
    ...relatedOf(row, figure, related).map(
      (each) => (each && compare(row.name, each).ratio?.median.toFixed(2)) ?? "",
    ),
  ];
}

/** Returns these metrics of the workload whose throughput is given. */
function relatedOf(
  { figures }: RowResult,
  { name }: Figure,
  metrics: readonly string[],
): (Figure | undefined)[] {
  return metrics.map((metric) =>
    figures.find((each) => name.endsWith("throughput") && each.name === name.replace("throughput", metric)),
  );
}

function disturbedMark(row: RowResult): string {
  return disturbanceSentence(row) === undefined ? "" : ", disturbed";
}

export function lineOf(cells: readonly string[]): string {
  return `|${cells.map((cell) => (cell === "" ? " " : ` ${cell} `)).join("|")}|\n`;
}
