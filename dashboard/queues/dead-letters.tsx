import { useState } from "preact/hooks";
import { StreamId } from "../keys/elements.tsx";
import { type Bytes, label, preview, shortLabel } from "../parts/bytes.ts";
import { Action, Pager } from "../parts/controls.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { Failed } from "../parts/failed.tsx";
import { useLoad } from "../parts/load.ts";
import { Table } from "../parts/table.tsx";
import { type DeadLetter, deleteDeadLetter, readDeadLetters, retryDeadLetter } from "./queue-data.ts";

const pollIntervalMs = 3_000;
const pageRows = 20;

interface DeadLettersProps {
  readonly db: number;
  readonly queue: Bytes;
  readonly changed: () => void;
}

/** Lists the dead letters of a queue, newest first, and retries or deletes them. */
export function DeadLetters({ db, queue, changed }: DeadLettersProps) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [request, ask] = useState<readonly ["Retry" | "Delete", DeadLetter]>();
  const { data, error, reload } = useLoad(
    () => readDeadLetters(db, queue, cursors.at(-1) ?? "+", pageRows + 1),
    [cursors],
    pollIntervalMs,
  );
  const [action, letter] = request ?? [];
  return (
    <section class="panel">
      <h2>Dead letters</h2>
      <p class="remark">Jobs whose last attempt has failed.</p>
      <Failed error={error} />
      <Table
        {...{ rows: data?.slice(0, pageRows), error, empty: "There are no dead letters." }}
        keyOf={({ id }) => id}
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
      <Pager cursors={cursors} next={data?.[pageRows]?.id} move={setCursors} />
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
