import { type Comparison, compare } from "../comparison.ts";
import { format } from "../format.ts";
import type { Chart, Results, RowResult } from "../results.ts";
import { scripts, styles } from "./assets.ts";
import { type Html, html, jsonForScript } from "./html.ts";
import { disturbanceSentence, machineSentence, quickSentence } from "./sentences.ts";

/** The report as one page that needs no other file and no network. */
export function page(results: Results): string {
  const charts = results.rows.flatMap((row) => row.charts);
  let chartsBefore = 0;
  const sections = results.rows.map((row) => {
    const section = rowSection(row, chartsBefore);
    chartsBefore += row.charts.length;
    return section;
  });
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>kvorum: measured side by side</title>
<style>${styles()}</style>
</head>
<body>
<main>
${header(results)}
<nav>${results.rows.map(({ name }) => html`<a href="#${name}">${name}</a> `)}</nav>
${sections}
${method()}
</main>
<script type="application/json" id="charts">${jsonForScript(charts)}</script>
<script>${scripts()}</script>
</body>
</html>
`.text;
}

function header(results: Results): Html {
  return html`<header>
<p class="name">kvorum <span class="version">${results.machine.versions.kvorum}</span></p>
<h1>Benchmark results</h1>
${results.isQuick ? html`<p class="quick">${quickSentence}</p>` : []}
${results.subject === undefined ? [] : html`<p class="quick">This run measured ${results.subject} in the place of kvorum.</p>`}
<p class="machine">${machineSentence(results.machine)}. Started ${results.startedAt.slice(0, 16).replace("T", " ")} UTC.</p>
<p class="legend"><span class="key ours"></span>kvorum <span class="key peer"></span>peer, measured alternately on the same core</p>
</header>`;
}

function numbers({ figure, ours, peer, ratio }: Comparison): Html {
  return html`<td class="number">${format.value(ours.median, figure.unit)}</td><td class="number">${peer === undefined ? "" : format.value(peer.median, figure.unit)}</td><td class="number">${ratio === undefined ? "" : format.ratioSpread(ratio)}</td>`;
}

function rowSection(row: RowResult, chartsBefore: number): Html {
  const barCharts = row.charts.filter(({ kind }) => kind === "bars").length;
  return html`<section id="${row.name}">
<h2>${row.name}</h2>
<p>${row.work}. Peer: ${row.peer}.</p>
<div class="charts">${row.charts.map((chart, i) => figure(chart, chartsBefore + i, barCharts))}</div>
${remarksOf(row).map((remark) => html`<p class="remark">${remark}</p>`)}
<details open><summary>All metrics</summary>${allFigures(row)}</details>
<details><summary>Commands</summary><pre>${row.commands.join("\n")}</pre></details>
</section>`;
}

function remarksOf(row: RowResult): string[] {
  return [...(row.remarks ?? []), disturbanceSentence(row) ?? []].flat();
}

function figure(chart: Chart, index: number, barCharts: number): Html {
  const { kind, title, unit } = chart;
  const size = kind === "bars" && chart.groups.length > 2 ? "many" : "few";
  return html`<figure class="${kind} of-${barCharts} ${size}"><figcaption>${title} <span class="unit">${unit}</span></figcaption><div data-chart="${index}"></div></figure>`;
}

function allFigures(row: RowResult): Html {
  const lines = row.figures.map((each) => compare(row.name, each));
  return html`<div class="wide"><table>
<thead><tr><th>Metric</th><th class="number">kvorum</th><th class="number">Peer</th><th class="number">Ratio</th></tr></thead>
<tbody>${lines.map((comparison) => html`<tr><th scope="row">${comparison.figure.name}</th>${numbers(comparison)}</tr>`)}</tbody>
</table></div>`;
}

function method(): Html {
  return html`<section>
<h2>How it was measured</h2>
<p>Both servers run on the same core, the load generator on another one. Runs alternate, A B B A …, after the CPU time per operation has stopped falling on both servers; a ratio is taken within each pair, and the median of the ratios is quoted with the minimum and maximum. CPU is the user and system time of all processes and threads of a server, divided by the number of operations.</p>
</section>`;
}
