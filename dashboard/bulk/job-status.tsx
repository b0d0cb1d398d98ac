import type { ComponentChildren } from "preact";
import { Failed } from "../parts/failed.tsx";
import type { Job } from "./job.ts";

/** A job's result so far in `children`, with its progress, its error, and a button to stop or continue it. */
export function JobStatus({ job, children }: { readonly job: Job; readonly children: ComponentChildren }) {
  const isRunning = job.status === "running";
  return (
    <>
      <div class="job">
        <p role="status">{children}</p>
        {(isRunning || job.status === "stopped") && (
          <>
            <button type="button" onClick={() => (isRunning ? job.stop() : void job.run())}>
              {isRunning ? "Stop" : "Continue"}
            </button>
            {job.progress !== undefined && <progress aria-label="Progress" value={job.progress} />}
          </>
        )}
      </div>
      <Failed error={job.error} />
    </>
  );
}
