import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import type { ProcessReport } from "./process-report.ts";

/** Runs `kvorum` in a temporary directory, and also returns what it has loaded and how much memory it has used. */
export async function runReported(args: readonly string[]): Promise<Ending & ProcessReport> {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "report.json");
  const ending = await runKvorum(args, {
    directory: folder.path,
    environment: { PROCESS_REPORT: path },
    nodeOptions: ["--import", new URL("process-report.js", import.meta.url).href],
  });
  return { ...ending, ...JSON.parse(readFileSync(path, "utf8")) };
}
