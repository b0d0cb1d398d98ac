import { format } from "../format.ts";
import type { Results } from "../results.ts";
import type { Verdict } from "../verdict.ts";
import { type PublishedLine, sectionsOf } from "./published.ts";
import { disturbanceSentence, machineSentence } from "./sentences.ts";

const head = ["Workload; peer", "kvorum", "Peer", "Ratio (min–max)", "CPU", "P99", "Goal"];

/** Formats the results as the table of the manual's benchmark page. */
export function markdownTable(results: Results): string {
  const disturbed = results.rows
    .filter((row) => disturbanceSentence(row) !== undefined)
    .map(({ name }) => name);
  const lines = sectionsOf(results).flatMap(({ title, row, lines }) => [
    [`**${title}** (\`${row.replace(/-valkey$/, "")}\`${disturbed.includes(row) ? ", disturbed" : ""})`],
    ...lines.map(cellsOf),
  ]);
  const table = [head, head.map(() => "---"), ...lines].map(
    (cells) => `|${head.map((_, i) => (cells[i] ? ` ${cells[i]} ` : " ")).join("|")}|`,
  );
  return `${machineSentence(results.machine)}.\n\n${table.join("\n")}\n`;
}

function cellsOf({ label, verdict, cpu, p99 }: PublishedLine): string[] {
  const { figure, ours, peer, ratio } = verdict;
  const ratioOf = (related: Verdict | undefined): string => related?.ratio?.median.toFixed(2) ?? "";
  return [
    label,
    format.value(ours.median, figure.unit),
    peer === undefined ? "" : format.value(peer.median, figure.unit),
    ratio === undefined || peer?.min === 0 ? "" : format.ratioSpread(ratio),
    ratioOf(cpu),
    ratioOf(p99),
    goalOf(verdict),
  ];
}

function goalOf({ figure, outcome }: Verdict): string {
  if (figure.goal === undefined) return "";
  return `${format.goal(figure.goal, figure)}${outcome === "missed" ? ", missed" : ""}`;
}
