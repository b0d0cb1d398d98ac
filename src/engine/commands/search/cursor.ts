import { limits } from "../../../base/limits.ts";
import type { Cursor, UserCursors } from "../../../protocol/command-observer.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Table } from "../../../search/aggregation/pipeline.ts";
import { parseCursor } from "../../../search/aggregation/request.ts";
import { SearchError } from "../../../search/errors.ts";
import type { Pace, Steps } from "../../../search/evaluation/context.ts";
import { writeRows } from "../../../search/replies/rows.ts";
import { countOf, SearchArguments } from "../../../search/syntax/arguments.ts";
import { badArgument } from "../../../search/syntax/errors.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { IndexDefinition } from "../../indexes/definition.ts";
import { introducedIn } from "../../version.ts";
import { orReject, requireIndex, wordsAfterName } from "./handler.ts";
import { paceOf } from "./query.ts";

/** The rows of an aggregation from `position` on. */
interface RowCursor extends Cursor {
  /** The prefixes of the index, which decide who may read the rows. */
  readonly prefixes: readonly string[];
  readonly table: Table;
  readonly position: number;
  /** The number of rows in one reply. */
  readonly count: number;
}

const local = { since: introducedIn.aggregations, allocates: "none", event: "none" } as const;

export const cursorCommands: EngineCommands = {
  "ft.cursor|read": { ...local, run: (x) => orReject(x, () => read(x)) },
  "ft.cursor|del": { ...local, run: (x) => orReject(x, () => remove(x)) },
};

/** The cursors of a caller that is not a client. */
const noCursors: UserCursors = {
  add() {
    throw new SearchError("ERR a cursor needs a client connection: remove WITHCURSOR");
  },
  find: () => undefined,
  delete: () => false,
};

export function cursorsOf({ out }: Execution): UserCursors {
  return out.observer?.cursors() ?? noCursors;
}

/** Writes a reply with the next rows of a cursor, up to the ID that ends it. Returns the rest, if there is one. */
export function* writePage(out: ReplyWriter, cursor: RowCursor, pace: Pace): Steps<RowCursor | undefined> {
  const { table, position, count } = cursor;
  const end = Math.min(position + count, table.rows.length);
  out.array(2);
  yield* writeRows(out, table, position, end, pace);
  return end < table.rows.length ? { ...cursor, position: end } : undefined;
}

/**
 * Each ID can be read once, and the reply has a new one. A client that repeats a read after a lost reply therefore gets an
 * error instead of later rows. A read that is abandoned before its reply is complete changes nothing.
 */
function read(x: Execution): void {
  const args = new SearchArguments(wordsAfterName(x).slice(1));
  const id = countOf(args.text("FT.CURSOR"), "the cursor ID");
  const definition = requireIndex(x, 2);
  if (definition === undefined) return;
  const cursors = cursorsOf(x);
  const cursor = findCursor(cursors, definition, id);
  if (cursor === undefined) throw notFound(id);
  const options = parseCursor(args, cursor);
  if (!args.isDone) throw badArgument("FT.CURSOR READ", "COUNT or MAXIDLE");
  const out = new ReplyWriter();
  out.protocol = x.out.protocol;
  // The meter limits the size of the reply.
  out.limitBytes = Number.POSITIVE_INFINITY;
  const pace = paceOf(x, limits.searchStepsPerSlice);
  const steps = writePage(out, { ...cursor, ...options }, pace);
  const advance = (own: Execution): boolean => {
    const { done, value: rest } = steps.next();
    if (!done) return false;
    if (!cursors.delete(id)) throw notFound(id);
    out.integer(rest === undefined ? 0 : cursors.add(rest));
    own.out.raw(out.buffer.subarray(0, out.length));
    return true;
  };
  if (advance(x)) return;
  runJob(x, {
    isolation: "none",
    elements: Number.POSITIVE_INFINITY,
    *steps(own) {
      while (orReject(own, () => advance(own)) === false) yield;
    },
  });
}

function remove(x: Execution): void {
  const id = countOf(x.args.text(3), "the cursor ID");
  const definition = requireIndex(x, 2);
  if (definition === undefined) return;
  const cursors = cursorsOf(x);
  if (findCursor(cursors, definition, id) === undefined) throw new SearchError("Cursor does not exist");
  cursors.delete(id);
  x.out.ok();
}

/** The client's access to the named index was checked, so any index with the cursor's prefixes will do, as after FT.ALIASUPDATE. */
function findCursor(cursors: UserCursors, { schema }: IndexDefinition, id: number): RowCursor | undefined {
  const cursor = cursors.find(id) as RowCursor | undefined;
  return cursor?.prefixes.every((prefix) => schema.prefixes.includes(prefix)) ? cursor : undefined;
}

function notFound(id: number): SearchError {
  return new SearchError(
    `Cursor not found, id: ${id}. Each ID can be read once, by the same user at the same member, within MAXIDLE, and while its index has the same prefixes: run FT.AGGREGATE again`,
  );
}
