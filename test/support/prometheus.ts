import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { Running } from "./command-line.ts";
import { type Program, requireProgram } from "./programs.ts";
import { TemporaryFolder } from "./temporary-folder.ts";

export const promtool: Program = requireProgram("promtool");

/** Values by series, with the labels that Prometheus adds. */
export type Scrape = ReadonlyMap<string, number>;

/** Scrapes the nodes at these addresses. Timestamps become relative to now, because promtool's clock starts at 0. */
export async function scrape(...addresses: readonly string[]): Promise<Scrape> {
  const values = new Map<string, number>();
  for (const address of addresses) {
    const text = await fetch(`http://${address}/metrics`).then(
      async (response) => `up 1\n${await response.text()}`,
      () => "up 0",
    );
    for (const [, name, labels = "", value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
      const origin = name!.endsWith("_time_seconds") ? Date.now() / 1000 : 0;
      values.set(`${name}{job="kvorum",instance="${address}",${labels}}`, Number(value) - origin);
    }
  }
  return values;
}

/** Returns the alerts of deploy/alerts.yaml that fire at any time within 70 minutes, in alphabetical order. */
export async function firingAlerts(scrapeAt: (minute: number) => Scrape): Promise<string[]> {
  const scrapes = Array.from({ length: 71 }, (_, minute) => scrapeAt(minute));
  const rules = readFileSync("deploy/alerts.yaml", "utf8");
  const isRead = (series: string): boolean => rules.includes(series.split("{")[0]!);
  const input = [...new Set(scrapes.flatMap((one) => [...one.keys()]))].filter(isRead).map((series) => ({
    series,
    values: scrapes.map((one) => one.get(series) ?? "stale").join(" "),
  }));
  const query = 'count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[70m]))';
  using folder = new TemporaryFolder();
  const file = join(folder.path, "test.yaml");
  writeFileSync(
    file,
    `rule_files: [${JSON.stringify(resolve("deploy/alerts.yaml"))}]
tests:
  - interval: 1m
    input_series: ${JSON.stringify(input)}
    promql_expr_test: [{ expr: '${query}', eval_time: 70m, exp_samples: [] }]`,
  );
  // The test expects no alert, so promtool prints those that fire.
  const { code, stdout, stderr } = await new Running(promtool.path, ["test", "rules", file], {}).ended;
  const names = (stdout + stderr).match(/(?<=alertname=")\w+/g) ?? [];
  assert.equal(code === 0, names.length === 0, stdout + stderr);
  return names.sort();
}
