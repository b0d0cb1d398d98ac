import type { StreamId } from "../../../base/stream-id.ts";
import { stepsPerChange } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { admitLookups } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { deleteEntry } from "../../structures/streams/entries.ts";
import { Group } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { isNeeded, type Reader, readGroups } from "../../structures/streams/references.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { type References, references } from "../../structures/streams/trim.ts";
import { readArgument } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { readIds } from "./arguments.ts";

/**
 * XDELEX and XACKDEL, which delete entries and take their references in consumer groups into account, as in
 * Redis 8.6.
 */
export const streamDeletionCommands: EngineCommands = {
  xdelex: { run: xdelex, since: 7, allocates: "result", event: ["stream", "xdel"] },
  xackdel: { run: xackdel, since: 7, allocates: "result", event: ["stream", "xdel"] },
};

const stream = new Stream();
const group = new Group();
const pending = new Pending();
const name = new Span();

/**
 * The result code in the reply for each ID: not found, deleted, or kept because a consumer group still needs
 * it (ACKED).
 */
const outcomes = { absent: -1, deleted: 1, kept: 2 } as const;
type Outcome = (typeof outcomes)[keyof typeof outcomes];

/** The options of the running command. */
const request = {
  references: "keepref" as References,
  firstId: 0,
  ids: 0,
};

/**
 * The last keyspace event that the running command has reported. Subscribers get "xdel" only if an entry is
 * deleted.
 */
let lastEvent: "xack" | "xdel" | undefined;

function xdelex(x: Execution): void {
  if (!openToWrite(x, stream) || !readOptions(x, 2)) return;
  replyForEachId(x, (id, groups) =>
    request.references === "acked" && isNeeded(stream, id, groups) ? outcomes.kept : remove(x, id, groups),
  );
}

function xackdel(x: Execution): void {
  if (!openToWrite(x, stream) || !readOptions(x, 3)) return;
  readArgument(x, 2, name);
  replyForEachId(x, (id, groups) => {
    if (!acknowledge(x, group.number, id)) return outcomes.absent;
    if (request.references === "acked" && isNeeded(stream, id, groups)) return outcomes.kept;
    remove(x, id, groups);
    return outcomes.deleted;
  });
}

/**
 * Reads `[KEEPREF | DELREF | ACKED] IDS numids id …`, in any order. Replies with an error and returns false
 * on invalid input.
 */
function readOptions(x: Execution, first: number): boolean {
  const { args, out } = x;
  request.references = "keepref";
  request.ids = 0;
  let isChosen = false;
  for (let i = first; i < args.count; i++) {
    const found = references.find((word) => args.is(i, word));
    if (found !== undefined && !isChosen) {
      request.references = found;
      isChosen = true;
    } else if (args.is(i, "ids") && i + 1 < args.count) {
      const count = args.integer(i + 1) ?? 0;
      if (count <= 0) {
        out.error("ERR Number of IDs must be a positive integer");
        return false;
      }
      request.firstId = i + 2;
      request.ids = Number(count);
      i += 1 + request.ids;
      if (i < args.count) continue;
      out.error("ERR The `numids` parameter must match the number of arguments");
      return false;
    } else {
      out.error(syntaxError);
      return false;
    }
  }
  if (request.ids > 0) return true;
  out.error("ERR IDS option is required");
  return false;
}

/** Calls `each` for every ID in the request, and replies with the array of outcomes. */
function replyForEachId(x: Execution, each: (id: StreamId, groups: readonly Reader[]) => Outcome): void {
  const { out } = x;
  const { firstId, ids: count } = request;
  // If the stream, or the group of XACKDEL, does not exist, Redis does not validate the ids.
  const targetExists = stream.exists && (x.command.name === "xdelex" || group.find(stream, name));
  const ids = targetExists ? readIds(x, firstId, firstId + count) : [];
  if (ids === undefined) return;
  const groups = request.references === "keepref" ? [] : readGroups(stream);
  if (groups.length > 0 && !admitLookups(x, groups.length * count)) return;
  lastEvent = undefined;
  out.array(count);
  for (const id of ids) out.integer(each(id, groups));
  for (let left = count - ids.length; left > 0; left--) out.integer(outcomes.absent);
  x.work += count * stepsPerChange;
  if (x.changed) stream.save();
}

/** Deletes an entry and, with DELREF, its pending entries in all groups. */
function remove(x: Execution, id: StreamId, groups: readonly Reader[]): Outcome {
  if (request.references === "delref") for (const { number } of groups) acknowledge(x, number, id);
  if (!deleteEntry(stream, id)) return outcomes.absent;
  if (lastEvent === "xack" && x.state.changes.hasListeners) x.state.changes.also("xdel");
  lastEvent = "xdel";
  return outcomes.deleted;
}

/** Removes an ID from the pending entries list of a group. Returns whether the ID was pending. */
function acknowledge(x: Execution, groupNumber: number, id: StreamId): boolean {
  if (!pending.find(stream, groupNumber, id)) return false;
  lastEvent ??= "xack";
  setEvent(x, lastEvent);
  stream.touch();
  pending.find(stream, groupNumber, id);
  pending.remove(stream);
  return true;
}
