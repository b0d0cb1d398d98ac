import type { Comparison } from "../comparison.ts";
import { format } from "../format.ts";
import type { Results } from "../results.ts";
import { type PublishedLine, sectionsOf } from "./published.ts";
import { disturbanceSentence, machineSentence } from "./sentences.ts";

/** Formats the results as the tables of the manual's benchmark page. */
export function markdownTable(results: Results): string {
  const disturbed = results.rows
    .filter((row) => disturbanceSentence(row) !== undefined)
    .map(({ name }) => name);
  const tables = sectionsOf(results).map(({ title, lines }) => {
    const head = ["Workload", "kvorum", "Peer", "Ratio (min–max)"];
    if (lines.some(({ cpu }) => cpu !== undefined)) head.push("CPU", "p99");
    const body = lines.map((line) => cellsOf(line, disturbed.includes(line.comparison.row)));
    const table = [head, head.map(() => "---"), ...body].map(
      (cells) => `|${head.map((_, i) => (cells[i] ? ` ${cells[i]} ` : " ")).join("|")}|`,
    );
    return `### ${title}\n${table.join("\n")}\n`;
  });
  return `${machineSentence(results.machine)}.\n\n${tables.join("\n")}`;
}

function cellsOf({ label, peerName, comparison, cpu, p99 }: PublishedLine, isDisturbed: boolean): string[] {
  const { row, figure, ours, peer, ratio } = comparison;
  const ratioOf = (related: Comparison | undefined): string => related?.ratio?.median.toFixed(2) ?? "";
  return [
    `${label} (\`${row.replace(/-valkey$/, "")}\`${isDisturbed ? ", disturbed" : ""})`,
    format.value(ours.median, figure.unit),
    peer === undefined ? "" : `${peerName}: ${format.value(peer.median, figure.unit)}`,
    ratio === undefined ? "" : format.ratioSpread(ratio),
    ratioOf(cpu),
    ratioOf(p99),
  ];
}
