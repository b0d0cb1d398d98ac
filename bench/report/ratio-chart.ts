import { type Html, html } from "./html.ts";

const width = 820;
const lineHeight = 20;
const top = 72;
/** The horizontal positions of the line labels and of the plot. */
const [labelEnd, plotStart, plotEnd] = [400, 420, 790];
const ticks = [0.0625, 0.125, 0.25, 0.5, 1, 2, 4, 8];
/** Captures the label, the peer, and the median, minimum and maximum ratio of a table line. */
const throughputLine = /^\| (.+) \(`.+ op\/s \| (.+): .+ \| ([\d.]+)x \(([\d.]+)–([\d.]+)\)/gm;

/** Draws the throughput ratios in the manual's tables as an SVG image: bars that start at 1, on a logarithmic scale. */
export function ratioChart(manual: string): string {
  const lines = manual.split(/^### /m).flatMap((section) =>
    [...section.matchAll(throughputLine)].map((line, i) => ({
      line,
      title: i === 0 ? section.split("\n")[0] : undefined,
    })),
  );
  const bottom = top + lines.length * lineHeight;
  const grid = ticks.map(
    (
      tick,
    ) => html`<line x1="${x(tick)}" x2="${x(tick)}" y1="${top - 4}" y2="${bottom}" stroke="${tick === 1 ? "#57606a" : "#e4e7eb"}"/>
<text x="${x(tick)}" y="${top - 10}" text-anchor="middle" fill="#57606a">${tick}×</text>
`,
  );
  return html`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${bottom + 12}" width="${width}" font-family="system-ui, sans-serif" font-size="12" fill="#1f2328">
<title>Throughput of kvorum, divided by that of the peer</title>
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="22" font-size="15" font-weight="600">Throughput of kvorum, divided by that of the peer</text>
<text x="12" y="40" fill="#57606a">Bar: median. Line: minimum to maximum. To the right of 1×, kvorum is faster.</text>
${grid}${lines.map(({ line, title }, i) => bar(line, title, top + (i + 0.5) * lineHeight))}</svg>
`.text;
}

function bar(
  [, label = "", peerName = "", ...ratios]: readonly string[],
  title: string | undefined,
  y: number,
): Html {
  const [median, min, max] = ratios.map(Number) as [number, number, number];
  return html`${title === undefined ? [] : html`<text x="12" y="${y + 4}" font-weight="600">${title}</text>`}
<text x="${labelEnd}" y="${y + 4}" text-anchor="end">${label} <tspan fill="#57606a">vs. ${peerName}</tspan></text>
<rect x="${Math.min(x(1), x(median))}" y="${y - 6}" width="${Math.abs(x(median) - x(1))}" height="12" fill="${median < 1 ? "#e8a15c" : "#5aa9e6"}"/>
<line x1="${x(min)}" x2="${x(max)}" y1="${y}" y2="${y}" stroke="#1f2328"/>
`;
}

function x(ratio: number): number {
  const share = Math.log(ratio / ticks[0]!) / Math.log(ticks.at(-1)! / ticks[0]!);
  return Math.round(plotStart + Math.min(1, Math.max(0, share)) * (plotEnd - plotStart));
}
