import { bundleScore } from "../../src/client/jobs/bundles.ts";
import { queueFunctions } from "../../src/client/jobs/queue-scripts.ts";
import { call } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, wire } from "../parts/bytes.ts";
import { items, shown } from "../parts/text.ts";
import { sibling } from "./queue-data.ts";

export type JobState = "waiting" | "delayed" | "running";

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

/** Returns the owners of a group's pending entries. */
const ownersSource = `${queueFunctions}
for _, group in ipairs(groupsOf(KEYS[1])) do
  if group.name == ARGV[1] then return redis.call('XPENDING', KEYS[1], ARGV[1])[4] or {} end
end
return {}`;

/**
 * Examines a bounded part of one owner's jobs, or with the owner '' of the new ones. The keys are the stream and the
 * group's schedule. Returns the ID after which to continue, or '' at the end, and the jobs that have the wanted state.
 */
const jobsSource = `${queueFunctions}
local stream, schedule, group, state, owner, after = KEYS[1], KEYS[2], ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local rows, budget = {}, 500
local function add(id, entry, attempts, due)
  if state == 'running' or (due > now) == (state == 'delayed') then
    rows[#rows + 1] = { id, attempts, due - now, string.sub(entry and field(entry, 'payload') or '', 1, 401) }
  end
end
if owner == '' then
  local groups, lastId = groupsOf(stream)
  for _, each in ipairs(groups) do
    if each.name == group then lastId = each.lastId end
  end
  if not lastId and #groups > 0 then return { '', rows } end
  if lastId and isAfter(lastId, after) then after = lastId end
  local function visit(entry) add(entry[1], entry, 0, dueTimeOf(entry) or math.min(timeOf(entry[1]), now)) end
  return { scan(stream, after, '+', budget, visit), rows }
end
local isScheduled = owner == 'kvorum:delayed'
if isScheduled and state == 'waiting' and redis.call('ZCOUNT', schedule, '-inf', now)
  + redis.call('ZCOUNT', schedule, ${bundleScore}, ${bundleScore} + now) == 0 then return { '', rows } end
for _, pending in ipairs(redis.call('XPENDING', stream, group, '(' .. after, '+', budget, owner)) do
  local id, entry = pending[1], entryOf(stream, pending[1])
  local score = isScheduled and redis.call('ZSCORE', schedule, id)
  if score then add(id, entry, pending[4], tonumber(score))
  elseif not isScheduled then add(id, entry, pending[4], now - pending[3])
  -- A job in a bundle has a delivery, although it has not started.
  elseif entry and dueTimeOf(entry) then add(id, entry, 0, dueTimeOf(entry)) end
  budget = budget - (entry and costOf(entry) or 1)
  if budget <= 0 then return { id, rows } end
end
return { '', rows }`;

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
    for (let after = owner === from?.owner ? from.after : "0-0"; after !== ""; ) {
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
  const reply = await call(cluster.base, db, "EVAL_RO", ownersSource, 1, wire(queue), wire(group));
  const owners = items(reply)
    .map((row) => bytesOf(items(row)[0]!))
    .sort();
  if (state === "running") return owners.filter((owner) => !owner.startsWith("kvorum:"));
  return [
    ...owners.filter((owner) => owner.startsWith(state === "delayed" ? "kvorum:delayed" : "kvorum:")),
    "",
  ];
}
