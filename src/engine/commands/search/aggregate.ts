import type { UserCursors } from "../../../protocol/command-observer.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { aggregate } from "../../../search/aggregation/aggregate.ts";
import type { Aggregation } from "../../../search/aggregation/pipeline.ts";
import { parseAggregation } from "../../../search/aggregation/request.ts";
import type { Context, Steps } from "../../../search/evaluation/context.ts";
import { writeRows } from "../../../search/replies/rows.ts";
import type { Schema } from "../../../search/schema.ts";
import type { Execution } from "../../executor/execution.ts";
import { cursorsOf, writePage } from "./cursor.ts";
import { runQuery } from "./query.ts";

/** Executes FT.AGGREGATE. With a cursor, it computes all rows first, so that they are those of one state. */
export function runAggregation(x: Execution): void {
  const cursors = cursorsOf(x);
  runQuery(x, parseAggregation, (...query) => answer(cursors, ...query));
}

function* answer(
  cursors: UserCursors,
  context: Context,
  schema: Schema,
  aggregation: Aggregation,
  out: ReplyWriter,
): Steps {
  const table = yield* aggregate(context, schema, aggregation);
  if (aggregation.cursor === undefined) return yield* writeRows(out, table, 0, table.rows.length, context);
  const cursor = { ...aggregation.cursor, prefixes: schema.prefixes, table, bytes: table.bytes, position: 0 };
  const rest = yield* writePage(out, cursor, context);
  out.integer(rest === undefined ? 0 : cursors.add(rest));
}
