import { comparisonsOf } from "../comparison.ts";
import type { RowResult } from "../results.ts";
import type { Spread } from "../statistics.ts";
import { type Html, html } from "./html.ts";

/** Bars that start at 1, on a logarithmic scale. */
interface RatioChart {
  readonly title: string;
  readonly better: "higher" | "lower";
  readonly ticks: readonly number[];
  readonly bars: readonly Bar[];
}

interface Bar {
  /** The heading of the group of bars that this one begins. */
  readonly heading?: string | undefined;
  readonly label: Html;
  readonly ratio: Spread;
}

const width = 820;
const lineHeight = 20;
const top = 72;
/** The horizontal positions of the line labels and of the plot. */
const [labelEnd, plotStart, plotEnd] = [400, 420, 790];
/** Captures the label, the peer, and the median, minimum and maximum ratio of a table line. */
const throughputLine = /^\| (.+) \(`.+ op\/s \| (.+): .+ \| ([\d.]+)x \(([\d.]+)–([\d.]+)\)/gm;

/** Draws the throughput ratios in the manual's tables as an SVG image. */
export function ratioChart(manual: string): string {
  const bars = manual.split(/^### /m).flatMap((section) =>
    [...section.matchAll(throughputLine)].map(([, label = "", peerName = "", median, min, max], i) => ({
      heading: i === 0 ? section.split("\n")[0] : undefined,
      label: html`${label} <tspan fill="#57606a">vs. ${peerName}</tspan>`,
      ratio: { median: Number(median), min: Number(min), max: Number(max) },
    })),
  );
  const title = "Throughput of kvorum, divided by that of the peer";
  return draw({ title, better: "higher", ticks: [0.0625, 0.125, 0.25, 0.5, 1, 2, 4, 8], bars });
}

/** Draws all metrics of the row `commands` as an SVG image, from the highest ratio to the lowest. */
export function commandsChart(row: RowResult): string {
  const bars = comparisonsOf([row])
    .map(({ figure, ratio }) => ({ label: html`${figure.name}`, ratio: ratio! }))
    .sort((a, b) => b.ratio.median - a.ratio.median);
  const title = "CPU time of kvorum, divided by that of Redis";
  return draw({ title, better: "lower", ticks: [0.5, 1, 2, 4, 8], bars });
}

function draw(chart: RatioChart): string {
  const { title, better, ticks, bars } = chart;
  const bottom = top + bars.length * lineHeight;
  const grid = ticks.map((tick) => {
    const x = xOf(chart, tick);
    return html`<line x1="${x}" x2="${x}" y1="${top - 4}" y2="${bottom}" stroke="${tick === 1 ? "#57606a" : "#e4e7eb"}"/>
<text x="${x}" y="${top - 10}" text-anchor="middle" fill="#57606a">${tick}×</text>
`;
  });
  return html`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${bottom + 12}" width="${width}" font-family="system-ui, sans-serif" font-size="12" fill="#1f2328">
<title>${title}</title>
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="22" font-size="15" font-weight="600">${title}</text>
<text x="12" y="40" fill="#57606a">Bar: median. Line: minimum to maximum. To the ${better === "higher" ? "right" : "left"} of 1×, kvorum is faster.</text>
${grid}${bars.map((bar, i) => drawBar(chart, bar, top + (i + 0.5) * lineHeight))}</svg>
`.text;
}

function drawBar(chart: RatioChart, { heading, label, ratio }: Bar, y: number): Html {
  const [start, end] = [xOf(chart, 1), xOf(chart, ratio.median)];
  const isSlower = chart.better === "higher" ? ratio.median < 1 : ratio.median > 1;
  return html`${heading === undefined ? [] : html`<text x="12" y="${y + 4}" font-weight="600">${heading}</text>`}
<text x="${labelEnd}" y="${y + 4}" text-anchor="end">${label}</text>
<rect x="${Math.min(start, end)}" y="${y - 6}" width="${Math.abs(end - start)}" height="12" fill="${isSlower ? "#e8a15c" : "#5aa9e6"}"/>
<line x1="${xOf(chart, ratio.min)}" x2="${xOf(chart, ratio.max)}" y1="${y}" y2="${y}" stroke="#1f2328"/>
`;
}

function xOf({ ticks }: RatioChart, ratio: number): number {
  const share = Math.log(ratio / ticks[0]!) / Math.log(ticks.at(-1)! / ticks[0]!);
  return Math.round(plotStart + Math.min(1, Math.max(0, share)) * (plotEnd - plotStart));
}
