import { useEffect, useState } from "preact/hooks";
import { Doubts, JobStatus } from "../bulk/job-status.tsx";
import { StreamId } from "../keys/elements.tsx";
import { type Bytes, label, preview, shortLabel } from "../parts/bytes.ts";
import { Action } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { clock, count } from "../parts/format.ts";
import { useLoad } from "../parts/load.ts";
import { useSignal } from "../parts/signal.ts";
import { Table } from "../parts/table.tsx";
import { type LetterAction, LetterSweep, sweeps } from "./letter-sweep.ts";
import {
  type DeadLetter,
  deleteDeadLetter,
  type GroupRow,
  readDeadLetters,
  retryDeadLetter,
} from "./queue-data.ts";

const pollIntervalMs = 3_000;
const pageRows = 20;

interface DeadLettersProps {
  readonly db: number;
  readonly queue: Bytes;
  /** Undefined for all groups. */
  readonly group: Bytes | undefined;
  /** The latest counts of all groups. */
  readonly groups: readonly GroupRow[];
  readonly changed: () => void;
}

/** Lists the dead letters of a queue, newest first, and retries or deletes them. */
export function DeadLetters({ db, queue, group, groups, changed }: DeadLettersProps) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [request, ask] = useState<readonly [LetterAction, DeadLetter]>();
  const [sweepRequest, askSweep] = useState<readonly [LetterAction, lastId: string]>();
  const { latest, isRunning } = useSignal(sweeps);
  const { data, error, reload } = useLoad(
    async () => {
      const page = await readDeadLetters({ db, queue, group }, cursors.at(-1) ?? "+", pageRows);
      // Only the first page has the newest dead letter.
      return { ...page, newest: cursors.length === 0 ? (page.rows[0]?.id ?? page.next) : undefined };
    },
    [cursors],
    pollIntervalMs,
  );
  const [action, letter] = request ?? [];
  const scope = scopeOf(group);
  const newest = data?.newest;
  return (
    <section class="panel">
      <div class="title">
        <div>
          <h2>Dead letters</h2>
          <p class="remark">Jobs of {scope} whose last attempt has failed.</p>
        </div>
        <div class="toolbar">
          {(["Retry", "Delete"] as const).map((each) => (
            <button
              {...{ key: each, type: "button", class: each === "Delete" ? "risky" : "" }}
              disabled={newest === undefined || isRunning}
              onClick={() => askSweep([each, newest!])}
            >
              {each} all
            </button>
          ))}
        </div>
      </div>
      {latest?.db === db && latest.letters.queue === queue && (
        <SweepStatus
          sweep={latest}
          settled={() => {
            reload();
            changed();
          }}
        />
      )}
      <Failed error={error} />
      <Table
        {...{
          rows: data?.rows,
          error,
          empty: data?.next
            ? "None has been found yet. Select Next to continue."
            : "There are no dead letters.",
        }}
        keyOf={({ id }) => id}
        paging={{ cursors, next: data?.next, move: setCursors }}
        columns={[
          { name: "Dead letter", isTitle: true, cell: ({ id }) => <StreamId id={id} /> },
          { name: "Group", width: 12, cell: ({ fields }) => shortLabel(fields.group ?? "") },
          { name: "Attempts", isNumber: true, cell: ({ fields }) => label(fields.attempts ?? "") },
          { name: "Error", width: 62, cell: (row) => <Failure {...row} /> },
        ]}
        actions={(row) => (
          <>
            <Action act={() => ask(["Retry", row])}>Retry</Action>
            <Action act={() => ask(["Delete", row])}>Delete</Action>
          </>
        )}
      />
      {sweepRequest && (
        <Dialog
          {...{ action: `${sweepRequest[0]} all`, isDangerous: sweepRequest[0] === "Delete" }}
          title={`${sweepRequest[0]} all dead letters of ${scope} in ${shortLabel(queue)}?`}
          close={() => askSweep(undefined)}
          act={() =>
            sweeps.replace(new LetterSweep(sweepRequest[0], { db, queue, group, lastId: sweepRequest[1] }))
          }
        >
          <p>
            {sweepRequest[0] === "Retry"
              ? "Each job runs again from its first attempt, only for its own group. If its last transaction was partly executed, those writes are repeated."
              : "The dead letters and their payloads will be permanently deleted."}{" "}
            This includes all pages{totalOf(groups, group)}, but no dead letter that arrives later.
          </p>
        </Dialog>
      )}
      {action && letter && (
        <Dialog
          {...{ action, isDangerous: action === "Delete", close: () => ask(undefined) }}
          title={`${action} the job ${label(letter.fields.job ?? "")}?`}
          act={async () => {
            await (action === "Retry" ? retryDeadLetter : deleteDeadLetter)(db, queue, letter.id).finally(
              reload,
            );
            changed();
          }}
        >
          <p>
            {action === "Retry"
              ? `It runs again from its first attempt, only for the group ${shortLabel(letter.fields.group ?? "")}.`
              : "The dead letter and its payload will be permanently deleted."}
          </p>
          {action === "Retry" && letter.fields.error?.includes("the others were executed") && (
            <p class="notice">
              The transaction of its last attempt was partly executed. A retry repeats those writes.
            </p>
          )}
        </Dialog>
      )}
    </section>
  );
}

function scopeOf(group: Bytes | undefined): string {
  return group === undefined ? "all groups" : `the group ${shortLabel(group)}`;
}

/** Returns a remark with the number of dead letters, or "" while it is unknown. */
function totalOf(groups: readonly GroupRow[], group: Bytes | undefined): string {
  const rows = groups.filter((row) => group === undefined || row.group === group);
  const total = rows.reduce((sum, { counts }) => sum + counts.dead, 0);
  const bound = rows.some(({ hasMoreDead }) => hasMoreDead) ? "at least " : "";
  return total === 0 ? "" : ` (${bound}${count(total, "dead letter")})`;
}

function SweepStatus({ sweep, settled }: { readonly sweep: LetterSweep; readonly settled: () => void }) {
  const { action, done, refused, status, letters } = sweep;
  useEffect(settled, [sweep, status]);
  return (
    <>
      <JobStatus job={sweep}>
        {action === "Retry" ? "Retried" : "Deleted"} {count(done, "dead letter")} of {scopeOf(letters.group)}
        {status === "complete" ? "." : status === "running" ? " so far." : ", and then stopped."} Started at{" "}
        {clock(sweep.startedMs)}.
      </JobStatus>
      <Doubts job={sweep} noun="dead letter" participle={action === "Retry" ? "retried" : "deleted"} />
      {[...refused].map(([reason, total]) => (
        <p key={reason} class="notice">
          {count(total, "dead letter")} could not be retried: {reason}
        </p>
      ))}
    </>
  );
}

const details = [
  ["Job ID", "job"],
  ["Payload", "payload"],
  ["Stack", "stack"],
  ["Cause", "cause"],
] as const;

function Failure({ fields }: DeadLetter) {
  const [firstCause] = fields.cause?.split("\n") ?? [];
  return (
    <details class="dead-letter">
      <summary>
        <span class="error">{preview(fields.error ?? "")}</span>
        {firstCause && <small>Caused by {preview(firstCause)}</small>}
        <small>{preview(fields.payload?.slice(0, 120) ?? "")}</small>
      </summary>
      <dl>
        {details.map(
          ([title, name]) =>
            fields[name] !== undefined && (
              <div key={name}>
                <dt>{title}</dt>
                <dd>
                  <pre>{fields[name].split("\n").map(label).join("\n")}</pre>
                </dd>
              </div>
            ),
        )}
      </dl>
    </details>
  );
}
