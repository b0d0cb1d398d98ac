import { useState } from "preact/hooks";
import type { JobState } from "../../src/client/jobs/queue-scripts.ts";
import { type Bytes, encode, keyLabel, shortLabel } from "../parts/bytes.ts";
import { Search } from "../parts/controls.tsx";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { Failed } from "../parts/failed.tsx";
import { count, duration, number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { usePage } from "../parts/paging.ts";
import { useRetained } from "../parts/retained.ts";
import { jobsUrl, keyUrl, parseQueueUrl, queueUrl, useHash } from "../parts/route.ts";
import { type Column, Table } from "../parts/table.tsx";
import { Wrapped } from "../parts/wrapped.tsx";
import { DeadLetters } from "./dead-letters.tsx";
import { JobList } from "./job-list.tsx";
import { findQueues, type GroupRow, isQueue, readGroups } from "./queue-data.ts";

const pollIntervalMs = 3_000;
const queuesPerPage = 25;
/** The number of keys that are scanned for queues until the user asks for more. */
const firstKeysMax = 2_000_000;
/** The requests per poll and group, each of which counts about 1,000 new jobs: in the list, and for a single queue. */
const [listCallsMax, queueCallsMax] = [5, 100];

/** Shows the job queues of a database, or one of them with a list of its jobs or dead letters. */
export function QueuesPage() {
  const { db, key } = parseQueueUrl(useHash());
  return key === undefined ? <Queues key={db} db={db} /> : <Queue key={`${db} ${key}`} db={db} name={key} />;
}

/** Links a stream to its queue view, if it is a queue. */
export function QueueNotice({ db, name }: { readonly db: number; readonly name: Bytes }) {
  const { data } = useLoad(() => isQueue(db, name), [db, name]);
  return data ? (
    <p class="remark">
      This stream is a <a href={queueUrl(db, name)}>job queue</a>.
    </p>
  ) : null;
}

function Queues({ db }: { readonly db: number }) {
  const [filter, setFilter] = useRetained("queue filter", "");
  const [keysMax, setKeysMax] = useState(firstKeysMax);
  const found = useLoad((isWanted) => findQueues(db, keysMax, isWanted), [keysMax]);
  const matches = found.data?.names.filter((name) => name.includes(encode(filter)));
  const { rows: names, paging } = usePage(matches, queuesPerPage);
  const { data: rows, error } = useLoad(
    async () => names && (await Promise.all(names.map((name) => readGroups(db, name, listCallsMax)))).flat(),
    [found.data, filter, paging.cursors.length],
    pollIntervalMs,
  );
  const search = (typed: string): void => {
    setFilter(typed);
    paging.move([]);
  };
  return (
    <section class="panel">
      <div class="title">
        <div>
          <h2>Queues</h2>
          <p class="remark">The background jobs of each consumer group.</p>
        </div>
        <div class="toolbar">
          <DatabaseSelect db={db} choose={(other) => location.assign(queueUrl(other))} />
          <Search label="Filter queues" value={filter} change={search} />
          <button type="button" onClick={found.reload}>
            Reload
          </button>
        </div>
      </div>
      <Failed error={found.error ?? error} />
      <Table
        {...{ rows, paging, error: found.error ?? error, keyOf }}
        empty={
          filter === "" ? "No queue was found. KvClient creates one with jobs(key).add." : "No queue matches."
        }
        columns={[
          {
            ...{ name: "Queue", isTitle: true, width: 26 },
            cell: ({ queue }) => <a href={queueUrl(db, queue)}>{shortLabel(queue)}</a>,
          },
          { name: "Group", width: 20, cell: groupLabel },
          ...countColumns(db),
        ]}
      />
      {found.data?.isComplete === false && (
        <p class="notice">
          Not all keys have been examined.{" "}
          <button type="button" onClick={() => setKeysMax(keysMax * 5)}>
            Look for more
          </button>
        </p>
      )}
    </section>
  );
}

function Queue({ db, name }: { readonly db: number; readonly name: Bytes }) {
  const hash = useHash();
  const { state = "dead", group } = parseQueueUrl(hash);
  const {
    data: rows,
    error,
    reload,
  } = useLoad(() => readGroups(db, name, queueCallsMax), [], pollIntervalMs);
  return (
    <>
      <section class="panel">
        <div class="title">
          <div>
            <h2>
              <a href={queueUrl(db)}>Queues</a> › <Wrapped text={keyLabel(name)} />
            </h2>
            <p class="remark">
              {rows?.[0] && `${count(rows[0].size, "job")} in the `}
              {rows?.[0] && <a href={keyUrl(db, name)}>stream</a>}
            </p>
          </div>
        </div>
        <Failed error={error} />
        <Table
          {...{ rows, error, keyOf, empty: `This key is not a queue in database ${db}.` }}
          columns={[{ name: "Group", isTitle: true, width: 40, cell: groupLabel }, ...countColumns(db)]}
        />
      </section>
      {state === "dead" ? (
        <DeadLetters key={hash} {...{ db, group }} queue={name} groups={rows ?? []} changed={reload} />
      ) : (
        <JobList key={hash} {...{ db, group }} queue={name} state={state as JobState} />
      )}
    </>
  );
}

const states = [
  ["Waiting", "waiting", "hasMoreJobs"],
  ["Delayed", "delayed", "hasMoreJobs"],
  ["Running", "running", undefined],
  ["Dead", "dead", "hasMoreDead"],
] as const;

const countColumns = (db: number): readonly Column<GroupRow>[] => [
  ...states.map(([name, state, lowerBound]) => ({
    ...{ name, isNumber: true },
    cell: (row: GroupRow) => (
      <a class={`jobs ${row.counts[state] > 0 ? state : ""}`} href={jobsUrl(db, row.queue, state, row.group)}>
        {number(row.counts[state])}
        {lowerBound && row[lowerBound] && "+"}
      </a>
    ),
  })),
  {
    ...{ name: "Oldest waiting", isNumber: true },
    cell: ({ counts, oldestMs }) => (counts.waiting === 0 ? "–" : duration(oldestMs)),
  },
];

function keyOf({ queue, group, isRemoved }: GroupRow): string {
  return JSON.stringify([queue, group, isRemoved]);
}

function groupLabel({ group, isRemoved }: GroupRow) {
  if (isRemoved) return <span class="remark">Removed groups</span>;
  return group === undefined ? <span class="remark">No worker has started</span> : shortLabel(group);
}
