import { useState } from "preact/hooks";
import { parseConsumerName } from "../../src/client/jobs/consumer-name.ts";
import type { JobState } from "../../src/client/jobs/queue-scripts.ts";
import { StreamId } from "../keys/elements.tsx";
import { preview, shortLabel } from "../parts/bytes.ts";
import { Failed } from "../parts/failed.tsx";
import { duration, number } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { type Column, Table } from "../parts/table.tsx";
import { type JobCursor, type JobRow, type JobSelection, readJobs } from "./job-pages.ts";

const pollIntervalMs = 3_000;
const pageRows = 20;

const attemptsColumn = (name: string): Column<JobRow> => ({
  ...{ name, isNumber: true },
  cell: ({ attempts }) => number(attempts),
});
const timeColumn = (name: string): Column<JobRow> => ({
  ...{ name, isNumber: true },
  cell: ({ dueMs }) => duration(Math.abs(dueMs)),
});

const views: Readonly<
  Record<JobState, { readonly title: string; readonly columns: readonly Column<JobRow>[] }>
> = {
  waiting: { title: "Waiting jobs", columns: [timeColumn("Waiting for"), attemptsColumn("Failed attempts")] },
  delayed: { title: "Delayed jobs", columns: [timeColumn("Due in"), attemptsColumn("Failed attempts")] },
  running: {
    title: "Running jobs",
    columns: [
      { name: "Worker", width: 30, cell: (job) => <WorkerName {...job} /> },
      timeColumn("Since last renewal"),
      attemptsColumn("Attempt"),
    ],
  },
};

/** Lists the jobs of a group that are in one state. */
export function JobList(selection: JobSelection) {
  const { group, state } = selection;
  const [cursors, setCursors] = useState<readonly JobCursor[]>([]);
  const { data, error } = useLoad(
    () => readJobs(selection, cursors.at(-1), pageRows),
    [cursors],
    pollIntervalMs,
  );
  return (
    <section class="panel">
      <h2>{views[state].title}</h2>
      {group !== undefined && <p class="remark">Group: {shortLabel(group)}</p>}
      <Failed error={error} />
      <Table
        {...{ rows: data?.rows, error, keyOf: ({ id }: JobRow) => id }}
        empty={
          data?.next === undefined
            ? `There are no ${state} jobs.`
            : "None has been found yet. Select Next to continue."
        }
        paging={{ cursors, next: data?.next, move: setCursors }}
        columns={[
          { name: "Job", isTitle: true, cell: ({ id }) => <StreamId id={id} /> },
          ...views[state].columns,
          { name: "Payload", width: 45, cell: ({ payload }) => preview(payload) },
        ]}
      />
    </section>
  );
}

function WorkerName({ owner }: JobRow) {
  const worker = parseConsumerName(owner);
  if (worker === undefined) return <>{shortLabel(owner)}</>;
  return (
    <>
      {shortLabel(worker.client)} on {shortLabel(worker.host)}
      <small>{worker.id}</small>
    </>
  );
}
