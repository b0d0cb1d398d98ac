import { aggregate } from "../../../search/aggregation/aggregate.ts";
import { parseAggregation } from "../../../search/aggregation/request.ts";
import { writeRows } from "../../../search/replies/rows.ts";
import type { Execution } from "../../executor/execution.ts";
import { cursorsOf, writePage } from "./cursor.ts";
import { runQuery } from "./query.ts";

/** Executes FT.AGGREGATE. With a cursor, it computes all rows first, so that they are those of one state. */
export function runAggregation(x: Execution): void {
  const definitions = x.state.indexDefinitions;
  const name = x.args.text(1);
  const cursors = cursorsOf(x);
  runQuery(x, parseAggregation, function* (context, schema, aggregation, out) {
    const definition = definitions.resolve(name)!;
    const table = yield* aggregate(context, schema, aggregation);
    if (aggregation.cursor === undefined) return yield* writeRows(out, table, 0, table.rows.length, context);
    const index = { name: definition.name, revision: definition.revision };
    const cursor = { ...aggregation.cursor, index, table, bytes: table.bytes, position: 0 };
    const rest = yield* writePage(out, cursor, context);
    out.integer(rest === undefined ? 0 : cursors.add(rest));
  });
}
