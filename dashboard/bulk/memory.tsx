import { useMemo } from "preact/hooks";
import { nextPrefix, prefixGlob } from "../keys/pattern.ts";
import { type Bytes, shortLabel } from "../parts/bytes.ts";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { bytes, clock, count, number, percentage } from "../parts/format.ts";
import { useRetained } from "../parts/retained.ts";
import { memoryUrl, parseKeyUrl, useHash } from "../parts/route.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { Wrapped } from "../parts/wrapped.tsx";
import { DeleteButton } from "./delete.tsx";
import { Deletion } from "./deletion.ts";
import { JobStatus } from "./job-status.tsx";
import { KeyTable } from "./key-table.tsx";
import { MemoryAnalysis } from "./memory-analysis.ts";

const retainedAnalyses = 10;

/** Shows memory usage by prefix, and the largest keys. The URL holds the database and the prefix. */
export function MemoryPage() {
  const { db, key: prefix = "" } = parseKeyUrl(useHash());
  const [analyses, setAnalyses] = useRetained<readonly MemoryAnalysis[]>("memory analyses", []);
  const find = (name: Bytes) => analyses.findLast((one) => one.db === db && one.prefix === name);
  const analyze = (name: Bytes): void => {
    for (const one of analyses) one.stop();
    const next = new MemoryAnalysis(db, name);
    next.run();
    // The earlier figures of this prefix, and of those below it, would contradict the new ones.
    const others = analyses.filter((one) => one.db !== db || !one.prefix.startsWith(name));
    setAnalyses([...others, next].slice(-retainedAnalyses));
  };
  const analysis = useSignal(find(prefix));
  return (
    <>
      <section class="panel">
        <div class="title">
          <div>
            <h2>Memory by prefix</h2>
            <Breadcrumbs db={db} prefix={prefix} />
          </div>
          <div class="toolbar">
            <DatabaseSelect db={db} choose={(other) => location.assign(memoryUrl(other, ""))} />
            {prefix !== "" && <DeleteButton db={db} pattern={prefixGlob(prefix)} type="" />}
            <button type="button" class="main" onClick={() => analyze(prefix)}>
              Analyze
            </button>
          </div>
        </div>
        {analysis ? (
          <Summary analysis={analysis} />
        ) : (
          <p class="empty">Analyze measures each key with MEMORY USAGE. You can stop it at any time.</p>
        )}
      </section>
      {analysis && analysis.total.keys > 0 && (
        <div class="rankings" key={analysis}>
          <Prefixes analysis={analysis} open={(name) => find(name) ?? analyze(name)} />
          <LargestKeys analysis={analysis} />
        </div>
      )}
    </>
  );
}

function Breadcrumbs({ db, prefix }: { readonly db: number; readonly prefix: Bytes }) {
  const path = [""];
  while (path.at(-1) !== prefix) path.push(nextPrefix(prefix, path.at(-1)!) ?? prefix);
  return (
    <ol class="breadcrumbs remark">
      {path.map((name, i) => {
        const text = i === 0 ? "All keys" : shortLabel(name.slice(path[i - 1]!.length));
        return <li key={name}>{name === prefix ? text : <a href={memoryUrl(db, name)}>{text}</a>}</li>;
      })}
    </ol>
  );
}

interface AnalysisProps {
  readonly analysis: MemoryAnalysis;
}

function Summary({ analysis }: AnalysisProps) {
  const { db, prefix, total, status, progress, denied, startedMs } = analysis;
  const isOutdated = (Deletion.lastActiveMs.get(db) ?? 0) >= startedMs;
  const scan = `${isOutdated ? "Outdated" : "Complete"} scan, started at ${clock(startedMs)}`;
  // The number of keys with a prefix is unknown until the scan ends.
  const share =
    progress === undefined || prefix !== "" ? "" : ` of about ${Math.ceil(100 * progress)}% of the keys`;
  return (
    <>
      <JobStatus job={analysis}>
        <strong>
          {bytes(total.bytes)} in {count(total.keys, "key")}
        </strong>{" "}
        {status === "complete" ? scan : "measured so far"}
      </JobStatus>
      {isOutdated && (
        <p class="notice">A bulk delete has run since this scan started. Analyze again for current totals.</p>
      )}
      {status !== "complete" && total.keys > 0 && (
        <p class="notice">
          This is a sample{share}. The sums cover only the measured keys, and larger keys may exist.
        </p>
      )}
      {denied > 0 && <p class="notice">Not included: {count(denied, "key")} that this user may not read.</p>}
    </>
  );
}

function Prefixes({ analysis, open }: AnalysisProps & { readonly open: (prefix: Bytes) => void }) {
  const { db, prefix, total, largestPrefixes, hasDroppedPrefixes } = analysis;
  const rest = { name: undefined, ...total };
  for (const usage of largestPrefixes) {
    rest.keys -= usage.keys;
    rest.bytes -= usage.bytes;
  }
  return (
    <section class="panel" aria-label="Largest prefixes">
      <h2>Largest prefixes</h2>
      {hasDroppedPrefixes && (
        <p class="notice">
          There are too many prefixes to count them all, so these sums are lower bounds. Open a prefix for its
          exact size.
        </p>
      )}
      <Table
        {...{ rows: [...largestPrefixes, ...(rest.keys > 0 ? [rest] : [])], empty: "No keys." }}
        keyOf={({ name }) => name ?? "rest"}
        columns={[
          {
            ...{ name: "Prefix", isTitle: true, width: 50 },
            cell: ({ name }) =>
              name === undefined || name === prefix ? (
                <span class="soft">{name === prefix ? "Keys at this level" : "All others"}</span>
              ) : (
                <a class="clamped" href={memoryUrl(db, name)} onClick={() => open(name)}>
                  <Wrapped text={shortLabel(name)} />
                </a>
              ),
          },
          { name: "Keys", isNumber: true, cell: ({ keys }) => number(keys) },
          { name: "Memory", isNumber: true, cell: (usage) => bytes(usage.bytes) },
          { name: "Share", cell: (usage) => <Share percent={(100 * usage.bytes) / total.bytes} /> },
        ]}
      />
    </section>
  );
}

function Share({ percent }: { readonly percent: number }) {
  return (
    <>
      <span class="share" style={{ "--share": `${percent}%` }} />
      {percentage(percent, 100)}
    </>
  );
}

function LargestKeys({ analysis: { db, largestKeys } }: AnalysisProps) {
  const names = useMemo(() => largestKeys.map(({ name }) => name), [largestKeys]);
  return (
    <section class="panel" aria-label="Largest keys">
      <h2>Largest keys</h2>
      <KeyTable db={db} names={names} sizes={largestKeys.map((usage) => usage.bytes)} />
    </section>
  );
}
