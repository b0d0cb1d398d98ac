import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Results, RowResult } from "../results.ts";
import { headline, headlineTable, updateHeadline } from "./headline.ts";
import { metricLines, updateTables } from "./markdown.ts";
import { page } from "./page.ts";
import { publish } from "./publish.ts";
import { selections } from "./published.ts";
import { commandsChart, ratioChart } from "./ratio-chart.ts";
import { table, warnings } from "./terminal.ts";

const row: RowResult = {
  name: "memory-p1",
  work: "SET & GET <of> 64 B",
  peer: "Redis",
  commands: ["taskset -c 1 redis-benchmark -p PORT"],
  seconds: 9,
  disturbance: { othersCores: 0, stolenCores: 0 },
  figures: [
    {
      name: "SET throughput",
      unit: "op/s",
      better: "higher",
      ours: [90_000, 91_000],
      peer: [100_000, 100_000],
    },
    { name: "SET p50", unit: "ms", better: "lower", ours: [0.2, 0.2], peer: [0.3, 0.3] },
    {
      name: "delay",
      unit: "ms",
      better: "lower",
      ours: [3, 4],
      peer: [],
    },
  ],
  charts: [
    {
      kind: "bars",
      title: "Throughput </script><b>",
      unit: "op/s",
      groups: [{ label: "SET", ours: [90_000, 91_000], peer: [100_000, 100_000] }],
    },
  ],
  remarks: ["A remark."],
};

const results: Results = {
  machine: {
    cores: 2,
    memoryGiB: 24,
    processor: "AMD EPYC",
    isVirtual: true,
    kernel: "Linux 6.1",
    versions: { kvorum: "0.1.0", "Node.js": "20.20.2", Redis: "7.0.15" },
  },
  isQuick: false,
  startedAt: "2000-01-02T03:04:05.678Z",
  rows: [row],
};

test("the table has a line for each figure, with its ratio and which direction is better", () => {
  const lines = table(results).split("\n");
  const line = (name: string): string => lines.find((each) => each.includes(name)) ?? "";
  assert.match(
    line("SET throughput"),
    /memory-p1 .* 90\.5 k op\/s +100 k op\/s +0\.91x \(0\.90–0\.91\) +higher/,
  );
  assert.match(line("SET p50"), / 0\.200 ms +0\.300 ms +0\.67x/);
  assert.match(line("delay"), / 3\.50 ms .* lower/);
});

const manualLines = [
  "### One node",
  "| Workload | kvorum | Peer | Ratio (min–max) | CPU | p99 |",
  "| --- | --- | --- | --- | --- | --- |",
  "| SET (`memory-p1`) | 1 op/s | Redis: 2 op/s | 0.50x (0.40–0.60) | | |",
  "| SET, pipelined (`memory-p16`) | 3 op/s | Redis: 3 op/s | 1.00x (0.90–1.10) | | |",
  "| SET, pipelined (`memory-p16`) | 4 op/s | Valkey: 2 op/s | 2.00x (1.90–2.10) | | |",
  "",
  "A remark.",
];
const manual = manualLines.join("\n");

test("quick runs and runs with other servers cannot be published", () => {
  for (const flags of [{ isQuick: true }, { hasCustomServers: true }])
    assert.throws(() => publish({ ...results, rows: [], ...flags }), /measure again/);
});

test("only results of the container image's Node.js release can be published", () => {
  assert.throws(() => publish({ ...results, rows: [] }), /measure again with Node\.js 26/);
});

test("the README's table has the lines of --headline, which the manual shows too", () => {
  const readme = readFileSync(new URL("../../../README.md", import.meta.url), "utf8");
  const lines = Object.values(headline).flat();
  const inManual = Object.values(selections).flat();
  assert.equal(updateHeadline(readme, { ...results, rows: [] }), readme);
  for (const [name, metric, label] of lines) {
    assert.ok(readme.includes(`\n| ${label} |`), label);
    assert.ok(
      inManual.some((line) => line[0] === name && line[1] === metric),
      label,
    );
  }
});

test("the headline rounds a throughput, and keeps the lines that were not measured", () => {
  const kept = "| etcd put | 1/s | Three members of etcd | 2.0x |\n";
  const text = headlineTable(results, `| \`SET\` | 1/s | Redis | 2.0x |\n${kept}`);
  assert.ok(text.includes("| `SET` | 91,000/s | Redis 7.0 | 0.91x |\n"), text);
  assert.ok(text.endsWith(kept), text);
});

test("publishing replaces only the measured lines, and marks disturbed rows", () => {
  const disturbance = { othersCores: 0.4, stolenCores: 0 };
  const cpu = { name: "SET CPU", unit: "µs/op", better: "lower", ours: [3, 3], peer: [2, 2] } as const;
  const measured = { ...results, rows: [{ ...row, disturbance, figures: [...row.figures, cpu] }] };
  const line =
    "| SET (`memory-p1`, disturbed) | 90.5 k op/s | Redis: 100 k op/s | 0.91x (0.90–0.91) | 1.50 | |";
  assert.equal(updateTables(manual, measured), manual.replace(manualLines[3]!, line));
  assert.deepEqual(metricLines(measured).split("\n").slice(1, -1), [
    "| SET | 90.5 k op/s | 100 k op/s | 0.91x (0.90–0.91) | 1.50 | |",
    "| SET p50 | 0.200 ms | 0.300 ms | 0.67x (0.67–0.67) | | |",
    "| delay | 3.50 ms | | | | |",
  ]);
});

test("the manual's chart draws a ratio below 1 to the left of the peer", () => {
  const svg = ratioChart(manual);
  const peerX = Number(/<text x="(\d+)"[^>]*>1×/.exec(svg)?.[1]);
  const [, x, width] = /<rect x="(\d+)" y="\d+" width="(\d+)"/.exec(svg)!.map(Number);
  assert.ok(width! > 0);
  assert.equal(x! + width!, peerX);
});

test("the manual shows the mean and the ten worst everyday commands, and its chart all of them", () => {
  const figureOf = (name: string, ratio: number) =>
    ({ name, unit: "µs/op", better: "lower", ours: [ratio], peer: [1] }) as const;
  const ratios = [3, 12, 0.5, 7, 9, 4, 11, 5, 2, 8, 10, 6];
  const figures = ratios.map((ratio) => figureOf(`op${ratio}`, ratio));
  const before = "### Everyday commands\n| Workload | kvorum | Peer | Ratio |\n| --- |\n| old |\n";
  const partial = { ...row, name: "commands", figures };
  assert.equal(updateTables(before, { ...results, rows: [partial] }), before);

  const whole = { ...partial, figures: [figureOf("geometric mean", 5.5), ...figures] };
  const labels = updateTables(before, { ...results, rows: [whole] }).match(/(?<=^\| ).+(?= \(`)/gm);
  const worst = [12, 11, 10, 9, 8, 7, 6, 5, 4, 3].map((ratio) => `op${ratio}`);
  assert.deepEqual(labels, ["Geometric mean of all operations", ...worst]);
  const svg = commandsChart(whole);
  assert.deepEqual(svg.match(/op[\d.]+/g), [...worst, "op2", "op0.5"]);
  assert.deepEqual(svg.match(/#e8a15c|#5aa9e6/g)!.slice(-2), ["#e8a15c", "#5aa9e6"]);
});

test("a write that was lost in any run causes a warning", () => {
  const lost = { name: "lost", unit: "writes", better: "lower", peer: [] } as const;
  const warningsOf = (ours: number[]): string =>
    warnings({ ...results, rows: [{ ...row, figures: [{ ...lost, ours }] }] });
  assert.equal(warningsOf([0, 0, 0]), "");
  assert.match(warningsOf([0, 2, 0]), /lost: 2 writes/);
});

test("a disturbed row and a quick run are named as such", () => {
  const disturbance = { othersCores: 0.4, stolenCores: 0.01 };
  const text = warnings({ ...results, isQuick: true, rows: [{ ...row, disturbance }] });
  assert.match(text, /A quick run/);
  assert.match(
    text,
    /memory-p1: Disturbed: meanwhile other programs used 0\.40 cores, and the host took 0\.01/,
  );
});

test("the page says the same, with the machine and the commands", () => {
  const text = page(results);
  for (const part of ["0.91x (0.90–0.91)", "A remark.", "redis-benchmark -p PORT", "AMD EPYC"]) {
    assert.ok(text.includes(part), part);
  }
});

test("what is measured cannot break out of its place on the page", () => {
  const text = page(results);
  assert.ok(text.includes("SET &#38; GET &#60;of&#62; 64 B"));
  const json = /<script type="application\/json" id="charts">(.*?)<\/script>/s.exec(text)?.[1] ?? "";
  assert.deepEqual(JSON.parse(json), row.charts);
});

test("the page needs no other file and no network", () => {
  const text = page(results);
  assert.doesNotMatch(text, /<link|<img|\ssrc=|@import|url\(/);
  assert.ok(text.includes("uPlot"), "the chart library lies in it");
  const links = [...text.matchAll(/href="([^"]*)"/g)].map((match) => match[1]);
  assert.deepEqual(links, ["#memory-p1"]);
});
