import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../options.ts";
import type { Results } from "../results.ts";
import { updateHeadline } from "./headline.ts";
import { updateTables } from "./markdown.ts";
import { ratioChart } from "./ratio-chart.ts";

const root = join(import.meta.dirname, "../../..");
const folder = join(root, "docs/reference");

/** Writes the measured rows to the README and the manual's benchmark page, and draws the manual's chart again. */
export function publish(results: Results): void {
  if (results.isQuick || results.hasCustomServers)
    throw new UsageError(
      "--publish: measure again without --quick, --baseline, --against, --ours and --bare",
    );
  const release = /^FROM node:(\d+)/m.exec(readFileSync(join(root, "deploy/Dockerfile"), "utf8"))![1];
  if (!results.machine.versions["Node.js"]?.startsWith(`${release}.`))
    throw new UsageError(`--publish: measure again with Node.js ${release}, which the container image uses`);
  const readme = join(root, "README.md");
  writeFileSync(readme, updateHeadline(readFileSync(readme, "utf8"), results));
  const path = join(folder, "benchmarks.md");
  const manual = updateTables(readFileSync(path, "utf8"), results);
  writeFileSync(path, manual);
  writeFileSync(join(folder, "benchmarks.svg"), ratioChart(manual));
}
