import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../options.ts";
import type { Results } from "../results.ts";
import { updateHeadline } from "./headline.ts";
import { updateTables } from "./markdown.ts";
import { commandsOf } from "./published.ts";
import { commandsChart, ratioChart } from "./ratio-chart.ts";

const root = join(import.meta.dirname, "../../..");
const folder = join(root, "docs/reference");

/** Writes the measured rows to the README and the manual, and draws the manual's charts again. */
export function publish(results: Results): void {
  if (results.isQuick || results.hasCustomServers)
    throw new UsageError(
      "--publish: measure again without --quick, --baseline, --against, --ours and --bare",
    );
  const release = /^FROM node:(\d+)/m.exec(readFileSync(join(root, "deploy/Dockerfile"), "utf8"))![1];
  if (!results.machine.versions["Node.js"]?.startsWith(`${release}.`))
    throw new UsageError(`--publish: measure again with Node.js ${release}, which the container image uses`);
  update(join(root, "README.md"), (text) => updateHeadline(text, results));
  update(join(root, "docs/operations/production.md"), (text) => updateTables(text, results));
  const manual = update(join(folder, "benchmarks.md"), (text) => updateTables(text, results));
  writeFileSync(join(folder, "benchmarks.svg"), ratioChart(manual));
  const commands = commandsOf(results.rows);
  if (commands !== undefined) writeFileSync(join(folder, "benchmarks-commands.svg"), commandsChart(commands));
}

/** Rewrites a file, and returns its new text. */
function update(path: string, change: (text: string) => string): string {
  const text = change(readFileSync(path, "utf8"));
  writeFileSync(path, text);
  return text;
}
