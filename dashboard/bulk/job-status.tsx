import type { ComponentChildren } from "preact";
import { Failed } from "../parts/failed.tsx";
import { count } from "../parts/format.ts";
import type { Job } from "./job.ts";
import type { Removal } from "./removal.ts";

/** A job's result so far in `children`, with its progress, its error, and a button to stop or continue it. */
export function JobStatus({ job, children }: { readonly job: Job; readonly children: ComponentChildren }) {
  const isRunning = job.status === "running";
  return (
    <>
      <div class="job">
        <p role="status">{children}</p>
        {(isRunning || job.status === "stopped") && (
          <>
            <button type="button" onClick={() => (isRunning ? job.stop() : job.run())}>
              {isRunning ? "Stop" : "Continue"}
            </button>
            {job.progress !== undefined && <progress aria-label="Progress" value={job.progress} />}
          </>
        )}
      </div>
      {isRunning && job.obstacle && (
        <p class="notice" role="status">
          Waiting for the cluster, and retrying automatically: {job.obstacle.message}
        </p>
      )}
      <Failed error={job.error} />
    </>
  );
}

interface DoubtsProps {
  readonly job: Removal;
  readonly noun: string;
  readonly participle: string;
}

/** Reports the items of a job whose replies were lost. */
export function Doubts({ job, noun, participle }: DoubtsProps) {
  const { status, obstacle, presumed, unconfirmed } = job;
  return (
    <>
      {presumed > 0 && (
        <p class="notice">
          Not counted: {count(presumed, noun)}, probably {participle} by a request whose reply was lost.
        </p>
      )}
      {unconfirmed > 0 && (status !== "running" || obstacle) && (
        <p class="notice">
          {count(unconfirmed, noun)} may or may not have been {participle}.
        </p>
      )}
    </>
  );
}
