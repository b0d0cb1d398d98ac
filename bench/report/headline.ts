import { compare } from "../comparison.ts";
import type { Figure, Results } from "../results.ts";
import { lineOf } from "./markdown.ts";
import type { Selection } from "./published.ts";

const durableRedis = "One Redis with `appendfsync always`";
const mix = "default 10 % SET, all members throughput";

/** The metrics of the README's table, by section. The manual shows each of them too. */
export const headline: Readonly<Record<string, readonly Selection[]>> = {
  "One node in memory": [
    ["memory-p1", "SET throughput", "`SET`", "Redis"],
    ["memory-p16", "SET throughput", "`SET`, pipelined", "Redis"],
  ],
  "Three durable nodes": [
    ["durable-mix-5ms", mix, "90 % `GET` and 10 % `SET`, 5 ms per disk write", durableRedis],
    ["durable-mix-1ms", mix, "90 % `GET` and 10 % `SET`, 1 ms per disk write", durableRedis],
    ["durable-mix", mix, "90 % `GET` and 10 % `SET`, fast local disk", durableRedis],
    ["etcd-api", "put throughput", "etcd put", "Three members of etcd"],
    ["failover-kill", "p50", "Median pause after the leader is killed", "etcd"],
  ],
};

const head = "| Workload | kvorum | Compared with | Ratio |\n| --- | --- | --- | --- |\n";

/** Formats the README's table. A line that `results` has no metric for is copied from the table `previous`. */
export function headlineTable({ rows, machine }: Results, previous: string = ""): string {
  const lines = Object.entries(headline).flatMap(([title, selections]) => [
    lineOf([`**${title}**`, "", "", ""]),
    ...selections.map(([name, metric, label, peerName]) => {
      const figure = rows.find((row) => row.name === name)?.figures.find((each) => each.name === metric);
      if (figure === undefined) return previous.split(/^/m).find((line) => line.startsWith(`| ${label} |`));
      return lineOf([label, ...cellsOf(figure, withVersion(peerName, machine))]);
    }),
  ]);
  return head + lines.join("");
}

/** Replaces the lines of the README's table that `results` has metrics for. */
export function updateHeadline(readme: string, results: Results): string {
  const [before, rest = ""] = readme.split(head);
  return before + rest.replace(/^(\|.+\n)*/, (previous) => headlineTable(results, previous));
}

/** Adds the major and minor version to the product in a peer's name. */
function withVersion(peerName: string, { versions }: Results["machine"]): string {
  return peerName.replace(
    /Redis|etcd/,
    (name) => `${name} ${versions[name as "Redis" | "etcd"]?.split(".", 2).join(".")}`,
  );
}

/** A throughput is compared by its ratio, and any other metric by the peer's value. */
function cellsOf(figure: Figure, peerName: string): string[] {
  const { ours, peer, ratio } = compare("", figure);
  const { unit } = figure;
  if (unit === "op/s") {
    const rate = Number(ours.median.toPrecision(2)).toLocaleString("en-US");
    return [`${rate}/s`, peerName, ratio === undefined ? "" : `${ratio.median.toPrecision(2)}x`];
  }
  const text = (value: number): string =>
    `${Math.round(value).toLocaleString("en-US")} ${unit === "B/key" ? "bytes" : unit}`;
  return [text(ours.median), peer === undefined ? "" : `${peerName}: ${text(peer.median)}`, ""];
}
