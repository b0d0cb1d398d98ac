import { useMemo, useState } from "preact/hooks";
import { TypeSelect, typeLabel } from "../keys/types.tsx";
import { compareNames } from "../parts/bytes.ts";
import { Pager } from "../parts/controls.tsx";
import { DatabaseSelect } from "../parts/database-select.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { clock, count, number } from "../parts/format.ts";
import { useSignal } from "../parts/signal.ts";
import { Deletion, DeletionPreview, deletionForm, type KeyFilter } from "./deletion.ts";
import { Doubts, JobStatus } from "./job-status.tsx";
import { KeyTable } from "./key-table.tsx";

const pageRows = 50;
/** Larger previews are listed in scan order, because sorting would block the tab. */
const sortedKeysMax = 10_000;

/** Opens deletion by pattern with exactly this filter, unless a deletion is running. */
export function DeleteButton(filter: KeyFilter) {
  const open = (): void => {
    if (!deletionForm.isDeleting) deletionForm.edit(filter);
    location.assign("#delete");
  };
  return (
    <button type="button" onClick={open}>
      Bulk delete
    </button>
  );
}

/** Lists the keys that match a pattern, and deletes them after a confirmation. */
export function DeletePage() {
  const { filter, job, isDeleting } = useSignal(deletionForm);
  const { db, pattern, type } = filter;
  const edit = (change: Partial<KeyFilter>): void => deletionForm.edit({ ...filter, ...change });
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    deletionForm.replaceJob(new DeletionPreview(filter));
  };
  return (
    <section class="panel deletion">
      <h2>Delete by pattern</h2>
      <p class="remark">The pattern matches whole names. *, ? and [ ] are wildcards, and \xHH is one byte.</p>
      <div class="toolbar">
        <DatabaseSelect db={db} disabled={isDeleting} choose={(other) => edit({ db: other })} />
        <TypeSelect type={type} disabled={isDeleting} choose={(other) => edit({ type: other })} />
        <form class="toolbar" onSubmit={submit}>
          <input
            {...{ "aria-label": "Pattern", placeholder: "session:*", value: pattern, disabled: isDeleting }}
            {...{ required: true, spellcheck: false, autocomplete: "off" }}
            autocapitalize="off"
            onInput={(event) => edit({ pattern: event.currentTarget.value })}
          />
          <button type="submit" class="main" disabled={isDeleting}>
            Preview
          </button>
        </form>
      </div>
      {job instanceof DeletionPreview && <Preview key={job} preview={job} />}
      {job instanceof Deletion && <Outcome deletion={job} />}
    </section>
  );
}

function Preview({ preview }: { readonly preview: DeletionPreview }) {
  const { keys, status, isPartial, isFull, startedMs } = preview;
  return (
    <>
      <JobStatus job={preview}>
        <strong>{count(keys.size, "matching key")}</strong>{" "}
        {isPartial ? "found so far" : `Complete scan, started at ${clock(startedMs)}`}
      </JobStatus>
      {status !== "running" && isPartial && (
        <p class="notice">
          {isFull
            ? "More keys match than one preview can hold. Delete these, then preview again."
            : "The scan is incomplete, so more keys may match."}
        </p>
      )}
      {status !== "running" && keys.size > 0 && <Matches preview={preview} />}
    </>
  );
}

function Matches({ preview }: { readonly preview: DeletionPreview }) {
  const { keys } = preview;
  const { db, pattern, type } = preview.filter;
  const [offsets, setOffsets] = useState<readonly number[]>([]);
  const [isConfirming, setConfirming] = useState(false);
  const start = offsets.at(-1) ?? 0;
  const end = start + pageRows;
  const all = useMemo(() => (keys.size > sortedKeysMax ? [...keys] : [...keys].sort(compareNames)), []);
  const names = useMemo(() => all.slice(start, end), [start]);
  const action = `Delete ${count(keys.size, "key")}`;
  return (
    <>
      <div class="toolbar">
        <button type="button" class="danger" onClick={() => setConfirming(true)}>
          {action}
        </button>
        <span class="remark">
          Showing {number(start + 1)}–{number(start + names.length)}
        </span>
      </div>
      <KeyTable db={db} names={names} />
      <Pager cursors={offsets} next={end < keys.size ? end : undefined} move={setOffsets} />
      {isConfirming && (
        <Dialog
          {...{ title: `${action} from database ${db}?`, action: "Delete", isDangerous: true }}
          close={() => setConfirming(false)}
          act={() => deletionForm.replaceJob(new Deletion(preview))}
        >
          <pre>{pattern}</pre>
          {type !== "" && <p>Type: {typeLabel(type)}</p>}
          <p>
            The keys in the preview will be permanently deleted from all members, even if their values have
            changed since. Other keys are not affected.
          </p>
        </Dialog>
      )}
    </>
  );
}

function Outcome({ deletion }: { readonly deletion: Deletion }) {
  const { status, done, missing, denied, remaining, preview } = deletion;
  const hasEnded = status !== "running";
  const warnings = [
    denied > 0 && `Skipped ${count(denied, "key")} that this user may not delete.`,
    hasEnded && remaining > 0 && `Stopped with ${count(remaining, "key")} remaining.`,
    preview.isPartial && "The preview was incomplete.",
    (status === "failed" || preview.isPartial) && "Preview again to see which keys still match.",
  ].filter((warning) => warning !== false);
  return (
    <>
      <JobStatus job={deletion}>
        <strong>
          Deleted {number(done)} of {count(preview.keys.size, "key")}
        </strong>{" "}
        {missing > 0 && `${count(missing, "key")} no longer existed`}
      </JobStatus>
      <Doubts job={deletion} noun="key" participle="deleted" />
      {warnings.length > 0 && <p class="notice">{warnings.join(" ")}</p>}
    </>
  );
}
