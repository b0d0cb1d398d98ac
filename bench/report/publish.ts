import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../options.ts";
import type { Results } from "../results.ts";
import { updateTables } from "./markdown.ts";
import { ratioChart } from "./ratio-chart.ts";

const folder = join(import.meta.dirname, "../../../docs/reference");

/** Writes the measured rows to the manual's benchmark page, and draws its chart again. */
export function publish(results: Results): void {
  if (results.isQuick || results.hasCustomServers)
    throw new UsageError(
      "--publish: measure again without --quick, --baseline, --against, --ours and --bare",
    );
  const path = join(folder, "benchmarks.md");
  const manual = updateTables(readFileSync(path, "utf8"), results);
  writeFileSync(path, manual);
  writeFileSync(join(folder, "benchmarks.svg"), ratioChart(manual));
}
