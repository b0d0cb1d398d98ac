import { jobsSource, ownersSource } from "../../src/client/jobs/listing-scripts.ts";
import type { JobState } from "../../src/client/jobs/queue-scripts.ts";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, wire } from "../parts/bytes.ts";
import { items, shown } from "../parts/text.ts";
import { sibling } from "./queue-data.ts";

export interface JobSelection {
  readonly db: number;
  readonly queue: Bytes;
  /** Undefined if the queue has no group yet. */
  readonly group: Bytes | undefined;
  readonly state: JobState;
}

export interface JobRow {
  readonly id: string;
  /** The consumer that holds the job, or "" if the group has not received it. */
  readonly owner: Bytes;
  /** The attempts that have begun. */
  readonly attempts: number;
  /** The time until the job is due. It is negative for a waiting job, and for a running one since its claim was renewed. */
  readonly dueMs: number;
  /** The start of the payload: one byte more than `preview` shows. */
  readonly payload: Bytes;
}

/** A position in the jobs of a group, which are ordered by owner and ID. The new ones come last. */
export interface JobCursor {
  readonly owner: Bytes;
  readonly after: string;
}

/** The maximum number of requests for one page. If they find too few jobs, the page is shorter, and the next one continues the search. */
const callsMax = 50;

/** Reads up to `count` jobs after a cursor. `next` is undefined after the last one. */
export async function readJobs(
  selection: JobSelection,
  from: JobCursor | undefined,
  count: number,
): Promise<{ readonly rows: readonly JobRow[]; readonly next: JobCursor | undefined }> {
  const { db, queue, group = "", state } = selection;
  const words = [
    "EVAL_RO",
    jobsSource,
    2,
    wire(queue),
    sibling(queue, `delayed:${group}`),
    wire(group),
    state,
  ];
  const rows: JobRow[] = [];
  let calls = 0;
  for (const owner of await ownersOf(selection)) {
    if (from !== undefined && owner !== "" && (from.owner === "" || owner < from.owner)) continue;
    for (let after = owner === from?.owner ? from.after : "0-0"; after !== "";) {
      if (calls++ === callsMax) return { rows, next: { owner, after } };
      const [next, found] = items(await call(cluster.base, db, ...words, wire(owner), after));
      for (const [id, attempts, dueMs, payload] of items(found).map(items)) {
        const last = rows[count - 1];
        if (last !== undefined) return { rows, next: { owner: last.owner, after: last.id } };
        rows.push({
          id: shown(id),
          owner,
          attempts: Number(attempts),
          dueMs: Number(dueMs),
          payload: bytesOf(payload!),
        });
      }
      after = shown(next);
    }
  }
  return { rows, next: undefined };
}

/** Returns the owners that can have jobs in the selected state, in the order of a cursor. */
async function ownersOf({ db, queue, group = "", state }: JobSelection): Promise<readonly Bytes[]> {
  const reply = await call(cluster.base, db, "EVAL_RO", ownersSource, 1, wire(queue), wire(group), state);
  const owners = items(reply).map(bytesOf).sort();
  return state === "running" ? owners : [...owners, ""];
}
