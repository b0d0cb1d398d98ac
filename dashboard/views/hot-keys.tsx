import { useState } from "preact/hooks";
import type { Value } from "../../src/http/api.ts";
import { type Argument, call, Failure, isError } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, compareNames, shortLabel } from "../parts/bytes.ts";
import { Segments } from "../parts/controls.tsx";
import { Failed } from "../parts/failed.tsx";
import { bytes, clock, duration, percentage } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useRetained } from "../parts/retained.ts";
import { Table } from "../parts/table.tsx";
import { fields, items, pairs, shown } from "../parts/text.ts";
import { Wrapped } from "../parts/wrapped.tsx";

/** The reply of one member to a subcommand of HOTKEYS. */
interface Reply {
  readonly member: string;
  readonly error: string | undefined;
  /** The fields of HOTKEYS GET. Undefined if the member has no results. */
  readonly report: Readonly<Record<string, Value>> | undefined;
}

const metrics = {
  "CPU time": {
    keys: "by-cpu-time-us",
    total: "all-commands-all-slots-us",
    format: (micros: number) => duration(micros / 1000),
  },
  Traffic: { keys: "by-net-bytes", total: "net-bytes-all-commands-all-slots", format: bytes },
} as const;

type Metric = keyof typeof metrics;

const metricNames = Object.keys(metrics) as Metric[];
const trackedSeconds = 60;
const keysOfEach = 64;
const keysShown = 25;
const pollIntervalMs = 2_000;

/** Runs HOTKEYS at all members of all shards, and merges the results. */
export function HotKeysPage() {
  const { data, error, reload } = useLoad(() => atAllMembers("GET"), [], pollIntervalMs);
  const [metric, setMetric] = useRetained<Metric>("hot key metric", "CPU time");
  const [failure, setFailure] = useState<unknown>();
  const replies = data ?? [];
  const hasResults = replies.some(({ report }) => report !== undefined);
  const isActive = replies.some(({ report }) => report?.["tracking-active"] === 1);
  const missing = replies.filter(({ error, report }) => (hasResults ? report === undefined : error));
  const toggle = async (): Promise<void> => {
    const start = ["START", "METRICS", 2, "CPU", "NET", "COUNT", keysOfEach, "DURATION", trackedSeconds];
    try {
      const failed = (await atAllMembers(...(isActive ? ["STOP"] : start))).filter(({ error }) => error);
      const what = `Tracking could not be ${isActive ? "stopped" : "started"} on ${idsOf(failed)}.`;
      setFailure(failed.length > 0 ? new Failure(what) : undefined);
    } catch (error) {
      setFailure(error);
    }
    reload();
  };
  return (
    <>
      <section class="panel">
        <div class="title">
          <div>
            <h2>Hot keys</h2>
            <p class="remark">The keys that cost the most on all members together, in all databases.</p>
          </div>
          <div class="toolbar">
            <Segments label="Metric" names={metricNames} chosen={metric} choose={setMetric} />
            <button type="button" class="main" onClick={toggle}>
              {isActive ? "Stop" : `Track for ${duration(trackedSeconds * 1000)}`}
            </button>
          </div>
        </div>
        <Failed error={error ?? failure} />
        {missing.length > 0 && <p class="notice">Not included: {idsOf(missing)}. See the members below.</p>}
        {data && !hasResults ? (
          <p class="empty">Tracking is off. It slows down small commands while it runs.</p>
        ) : (
          <Keys replies={data} metric={metric} error={error} />
        )}
      </section>
      {(hasResults || missing.length > 0) && <Members replies={replies} />}
    </>
  );
}

interface KeysProps {
  readonly replies: readonly Reply[] | undefined;
  readonly metric: Metric;
  readonly error: unknown;
}

function Keys({ replies, metric, error }: KeysProps) {
  const { keys: list, total: totalField, format } = metrics[metric];
  const keys = new Map<Bytes, { readonly key: Bytes; amount: number; readonly members: string[] }>();
  let total = 0;
  for (const { member, report } of replies ?? []) {
    if (report?.[list] === undefined) continue;
    total += Number(report[totalField]);
    for (const [name, amount] of pairs(report[list])) {
      const key = bytesOf(name);
      const row = keys.get(key) ?? { key, amount: 0, members: [] };
      row.amount += Number(amount) * Number(report["sample-ratio"]);
      row.members.push(member);
      keys.set(key, row);
    }
  }
  return (
    <Table
      rows={replies && [...keys.values()].sort((a, b) => b.amount - a.amount).slice(0, keysShown)}
      keyOf={({ key }) => key}
      {...{ error, empty: "No key has been counted." }}
      columns={[
        { name: "Key", isTitle: true, width: 50, cell: ({ key }) => <Wrapped text={shortLabel(key)} /> },
        { name: metric, isNumber: true, cell: ({ amount }) => format(amount) },
        { name: "Share", isNumber: true, cell: ({ amount }) => percentage(amount, total) },
        { name: "Members", width: 25, cell: ({ members }) => members.join(", ") },
      ]}
    />
  );
}

function Members({ replies }: { readonly replies: readonly Reply[] }) {
  const cellOf =
    (field: string, format: (value: number) => string) =>
    ({ report }: Reply): string =>
      report === undefined ? "–" : format(Number(report[field]));
  return (
    <section class="panel">
      <h2>Members</h2>
      <Table
        rows={replies}
        keyOf={({ member }) => member}
        empty=""
        columns={[
          { name: "Member", isTitle: true, cell: ({ member }) => member },
          { name: "State", width: 45, cell: (reply) => reply.error ?? stateOf(reply) },
          { name: "Started", cell: cellOf("collection-start-time-unix-ms", clock) },
          { name: "Duration", isNumber: true, cell: cellOf("collection-duration-ms", duration) },
          ...metricNames.map((name) => ({
            name,
            isNumber: true,
            cell: cellOf(metrics[name].total, metrics[name].format),
          })),
        ]}
      />
    </section>
  );
}

function stateOf({ report }: Reply): string {
  return report === undefined ? "not started" : report["tracking-active"] === 1 ? "tracking" : "finished";
}

function idsOf(replies: readonly Reply[]): string {
  return replies.map(({ member }) => member).join(", ");
}

async function atAllMembers(...words: readonly Argument[]): Promise<Reply[]> {
  const replies = pairs(await call(cluster.base, 0, "KVORUM", "HOTKEYS", ...words)).map(([id, reply]) => {
    const [report] = items(reply);
    const error = isError(reply) ? reply.error.replace(/^ERR /, "") : undefined;
    return { member: shown(id), error, report: report === undefined ? undefined : fields(report) };
  });
  return replies.sort((a, b) => compareNames(a.member, b.member));
}
