import { useState } from "preact/hooks";
import { Deletion, deletionForm } from "../bulk/deletion.ts";
import { login } from "../cluster/login.ts";
import { drafts } from "../keys/drafts.ts";
import { shortLabel } from "../parts/bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { count, number } from "../parts/format.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { jobsUrl, parseKeyUrl, parseQueueUrl, useHash, useUnloadGuard, viewOf } from "../parts/route.ts";
import { useSignal } from "../parts/signal.ts";
import { sweeps } from "../queues/letter-sweep.ts";

/** Links to the unsaved edits and the unfinished bulk actions that the current view does not show. */
export function UnfinishedWork({ isHidden }: { readonly isHidden: boolean }) {
  const hash = useHash();
  const { all } = useSignal(drafts);
  const { job, isDeleting } = useSignal(deletionForm);
  const { latest: sweep, isRunning: isSweeping } = useSignal(sweeps);
  useUnloadGuard(all.length > 0 || isDeleting || isSweeping);
  if (isHidden) return null;
  const open = viewOf(hash) === "keys" ? parseKeyUrl(hash) : undefined;
  const queue = viewOf(hash) === "queues" ? parseQueueUrl(hash) : undefined;
  const showsSweep =
    queue?.db === sweep?.db && queue?.key === sweep?.letters.queue && (queue?.state ?? "dead") === "dead";
  const others = all.filter(({ db, name }) => db !== open?.db || name !== open.key);
  return (
    <>
      {others.length > 0 && (
        <p class="notice unsaved">
          Unsaved edits:
          {others.map(({ db, name }) => (
            <span key={`${db} ${name}`} class="clamped">
              <KeyLink db={db} name={name} />
              {db !== 0 && ` (db ${db})`}
            </span>
          ))}
        </p>
      )}
      {job instanceof Deletion && (job.status !== "complete" || job.denied > 0) && hash !== "#delete" && (
        <p class="notice">
          <a href="#delete">Deletion by pattern</a> is {isDeleting ? "running" : "incomplete"}:{" "}
          {number(job.done)} of {count(job.preview.keys.size, "key")} deleted.
        </p>
      )}
      {sweep && sweep.status !== "complete" && !showsSweep && (
        <p class="notice">
          <a href={jobsUrl(sweep.db, sweep.letters.queue, "dead", sweep.letters.group)}>
            {sweep.action} all in {shortLabel(sweep.letters.queue)}
          </a>{" "}
          is {isSweeping ? "running" : "incomplete"}: {count(sweep.done, "dead letter")}{" "}
          {sweep.action === "Retry" ? "retried" : "deleted"}.
        </p>
      )}
    </>
  );
}

/** Logs the user out, after a confirmation if work is unfinished. */
export function LogoutButton() {
  const [isConfirming, setConfirming] = useState(false);
  const edits = useSignal(drafts).all.length;
  const { isDeleting } = useSignal(deletionForm);
  const { latest: sweep, isRunning: isSweeping } = useSignal(sweeps);
  return (
    <>
      <button
        type="button"
        class="quiet"
        onClick={() => (edits > 0 || isDeleting || isSweeping ? setConfirming(true) : login.end())}
      >
        Log out {login.user}
      </button>
      {isConfirming && (
        <Dialog
          {...{ title: "Log out?", action: "Log out", isDangerous: true }}
          close={() => setConfirming(false)}
          act={() => login.end()}
        >
          {edits > 0 && <p>{count(edits, "unsaved edit")} will be discarded.</p>}
          {isDeleting && <p>The deletion by pattern will stop before it is complete.</p>}
          {isSweeping && <p>"{sweep?.action} all" will stop before it has reached every dead letter.</p>}
        </Dialog>
      )}
    </>
  );
}
