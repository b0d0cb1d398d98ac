import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { whyNoData } from "./data-folders.ts";
import { describeMachine } from "./measure/machine.ts";
import { type Options, readOptions, UsageError, usage } from "./options.ts";
import { installReleases, type Product } from "./peers/releases.ts";
import { leaveServerCore, whyImpossible } from "./programs.ts";
import { headline, headlineTable } from "./report/headline.ts";
import { metricLines } from "./report/markdown.ts";
import { page } from "./report/page.ts";
import { publish } from "./report/publish.ts";
import { selections } from "./report/published.ts";
import { table, warnings } from "./report/terminal.ts";
import type { Results, RowResult } from "./results.ts";
import type { Row } from "./row.ts";
import { rows } from "./rows/index.ts";
import { resultNameOf, runRow } from "./run-row.ts";

/** `npm run bench` measures kvorum side by side with its peers. See bench/README.md. */
const resultsFolder = join(import.meta.dirname, "../../bench-results");

// No benchmark needs these certificates, which every Node.js process would load at startup and keep in memory.
delete process.env.NODE_EXTRA_CA_CERTS;

try {
  const options = readOptions(
    process.argv.slice(2),
    rows.map((row) => row.name),
  );
  if (options.help) console.log(usage);
  else if (options.from !== undefined) remakePage(options.from, options.publish);
  else await measure(options);
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}

async function measure(options: Options): Promise<void> {
  const wanted = wantedRows(options);
  const writesData = wanted.some((row) => row.writesData);
  const reason = whyImpossible() ?? (writesData ? whyNoData(options.isQuick) : undefined);
  if (reason !== undefined) throw new UsageError(reason);
  installReleases();
  endOnSignals();
  leaveServerCore();
  const startedAt = new Date().toISOString();
  const folder = join(resultsFolder, startedAt.slice(0, 19).replaceAll(":", "-"));
  const subject = options.bare && `bare Node.js (${options.bare})`;
  const customPeer = options.against ?? options.baseline;
  const hasCustomServers = (customPeer ?? options.ours ?? options.bare) !== undefined;
  const head = { machine: describeMachine(), isQuick: options.isQuick, subject, hasCustomServers, startedAt };
  const done: RowResult[] = [];
  const hasValkey = head.machine.versions.Valkey !== undefined && customPeer === undefined;
  for (const row of wanted) {
    const products: Product[] = row.includesValkey && hasValkey ? ["Redis", "Valkey"] : ["Redis"];
    for (const product of products) {
      const metrics = metricsOf(resultNameOf(row, product), options);
      if (metrics?.length === 0) continue;
      done.push(await runRow(row, { ...options, product, metrics, note: (text) => console.error(text) }));
    }
    // Save after each row, so that results survive a failure of the next one.
    save({ ...head, rows: done }, folder, options.json);
  }
  show({ ...head, rows: done });
  if (options.tablesOf === "README" && !hasCustomServers) console.log(headlineTable({ ...head, rows: done }));
  console.log(`\n${join(folder, "report.html")}`);
}

/** Returns the selected rows, without those that cannot measure the server that the options name. */
function wantedRows(options: Options): Row[] {
  const { only, ours, against, baseline, bare } = options;
  const isPossible = (row: Row): boolean =>
    (bare === undefined || row.supportsBare === true) &&
    (baseline === undefined || (row.supportsBaseline ?? !row.isCluster)) &&
    !(row.isCluster && (ours ?? against));
  const impossible = rows.find((row) => only.includes(row.name) && !isPossible(row));
  if (impossible !== undefined)
    throw new UsageError(
      `${impossible.name} cannot run with this use of --bare, --baseline, --ours or --against`,
    );
  const isShown = (row: Row): boolean => metricsOf(row.name, options)?.length !== 0;
  const hidden = rows.find((row) => only.includes(row.name) && !isShown(row));
  if (hidden !== undefined)
    throw new UsageError(`the ${options.tablesOf} does not show ${hidden.name}: use --only by itself`);
  return rows.filter((row) =>
    only.length === 0 ? isPossible(row) && isShown(row) : only.includes(row.name),
  );
}

/** Returns the metrics of a row that the options select, or undefined if all are wanted. */
function metricsOf(name: string, { tablesOf, workloads }: Options): readonly string[] | undefined {
  if (workloads !== undefined || tablesOf === undefined) return workloads;
  const lines = Object.values(tablesOf === "README" ? headline : selections).flat();
  return lines.filter(([row]) => row === name).map(([, metric]) => metric);
}

/** Turns signals into process.exit(), whose handler in programs.ts kills the servers. */
function endOnSignals(): void {
  process.once("SIGINT", () => process.exit(130));
  process.once("SIGTERM", () => process.exit(143));
}

function remakePage(path: string, publishes: boolean): void {
  const results = JSON.parse(readFileSync(path, "utf8")) as Results;
  if (publishes) publish(results);
  writeReports(results, dirname(path));
  show(results);
  console.log(`\n${join(dirname(path), "report.html")}`);
}

function save(results: Results, folder: string, alsoTo: string | undefined): void {
  const json = `${JSON.stringify(results, null, 1)}\n`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "results.json"), json);
  writeReports(results, folder);
  if (alsoTo !== undefined) writeFileSync(alsoTo, json);
}

function writeReports(results: Results, folder: string): void {
  writeFileSync(join(folder, "report.html"), page(results));
  writeFileSync(join(folder, "table.md"), metricLines(results));
}

function show(results: Results): void {
  console.log(table(results));
  console.log(warnings(results));
}
