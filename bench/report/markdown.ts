import { compare } from "../comparison.ts";
import { format } from "../format.ts";
import type { Figure, Results, RowResult } from "../results.ts";
import { selections } from "./published.ts";
import { disturbanceSentence } from "./sentences.ts";

/** Replaces the lines of the manual's tables that `results` has metrics for, and keeps the other selected lines. */
export function updateTables(manual: string, { rows }: Results): string {
  const table = /^(### (.+)\n(\|.+)\n\|.+\n)((?:\|.+\n)*)/gm;
  return manual.replace(table, (text, start: string, title: string, head: string, body: string) => {
    const lines = selections[title]?.map(([name, metric, label, peerName]) => {
      const workload = `${label} (\`${name.replace(/-valkey$/, "")}\``;
      const row = rows.find((each) => each.name === name);
      const figure = row?.figures.find((each) => each.name === metric);
      if (row === undefined || figure === undefined)
        return body
          .split(/^/m)
          .find((line) => line.startsWith(`| ${workload}`) && line.includes(`| ${peerName}`));
      const cells = [`${workload}${disturbedMark(row)})`, ...cellsOf(row, figure, `${peerName}: `)];
      return lineOf(cells.slice(0, head.split("|").length - 2));
    });
    return lines === undefined ? text : start + lines.join("");
  });
}

/** Formats all metrics as lines for the first table of results.md. */
export function metricLines({ rows }: Results): string {
  const lines = rows.flatMap((row) => {
    const inColumns = row.figures.flatMap((figure) => relatedOf(row, figure));
    return [
      [`**${row.work}; ${row.peer}** (\`${row.name}\`${disturbedMark(row)})`, "", "", "", "", ""],
      ...row.figures
        .filter((figure) => !inColumns.includes(figure))
        .map((figure) => [figure.name.replace(/ throughput$/, ""), ...cellsOf(row, figure, "")]),
    ];
  });
  return lines.map(lineOf).join("");
}

function cellsOf(row: RowResult, figure: Figure, peerPrefix: string): string[] {
  const { ours, peer, ratio } = compare(row.name, figure);
  return [
    format.value(ours.median, figure.unit),
    peer === undefined ? "" : peerPrefix + format.value(peer.median, figure.unit),
    ratio === undefined ? "" : format.ratioSpread(ratio),
    ...relatedOf(row, figure).map((each) => (each && compare(row.name, each).ratio?.median.toFixed(2)) ?? ""),
  ];
}

/** Returns the CPU time and the p99 latency that belong to a throughput. */
function relatedOf({ figures }: RowResult, { name }: Figure): (Figure | undefined)[] {
  return ["CPU", "p99"].map((metric) =>
    figures.find((each) => name.endsWith("throughput") && each.name === name.replace("throughput", metric)),
  );
}

function disturbedMark(row: RowResult): string {
  return disturbanceSentence(row) === undefined ? "" : ", disturbed";
}

function lineOf(cells: readonly string[]): string {
  return `|${cells.map((cell) => (cell === "" ? " " : ` ${cell} `)).join("|")}|\n`;
}
