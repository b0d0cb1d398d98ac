import { stepsPerConversion } from "../../json/costs.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Table } from "../aggregation/pipeline.ts";
import { entriesOf, formatNumber, isList, type Value } from "../aggregation/rows.ts";
import type { Pace, Steps } from "../evaluation/context.ts";
import { writeEnvelope } from "./results.ts";

/** An upper bound on the framing of one value, and the steps to write it apart from its bytes. */
const framingBytes = 32;
const stepsPerValue = 150;

/**
 * Writes the reply of FT.AGGREGATE with the rows from `from` up to `to`, to a writer that has nothing else. Throws
 * KvorumError if the reply exceeds the limits of the meter.
 */
export function writeRows(
  out: ReplyWriter,
  { total, columns, rows }: Table,
  from: number,
  to: number,
  { meter, isDue }: Pace,
): Steps {
  function writeScalar(value: string | number | null): void {
    const text = typeof value === "number" ? formatNumber(value) : value;
    const bytes = text?.length ?? 0;
    meter.checkOutput(
      out.length + framingBytes + bytes,
      "request less with LIMIT, or with the COUNT of a cursor",
    );
    meter.spend(stepsPerValue + bytes + (typeof value === "number" ? stepsPerConversion : 0));
    if (text === null) out.null();
    else out.bulkText(text);
  }

  function* writeNested(nested: readonly Value[] | ReadonlyMap<string, Value>): Steps {
    if (isList(nested)) out.array(nested.length);
    else out.map(nested.size);
    for (const [name, value] of nested.entries()) {
      if (typeof name === "string") writeScalar(name);
      if (typeof value === "object" && value !== null) yield* writeNested(value);
      else writeScalar(value);
      if (isDue()) yield;
    }
  }

  function* writeAll(): Steps {
    const isMap = out.protocol === 3;
    for (let i = from; i < to; i++) {
      meter.spend(stepsPerValue * (1 + columns.length));
      if (isMap) {
        out.map(2);
        out.simple("extra_attributes");
      }
      yield* writeNested(entriesOf(columns, rows[i]!));
      if (isMap) {
        out.simple("values");
        out.array(0);
      }
      if (isDue()) yield;
    }
  }

  return writeEnvelope(out, total, to - from, 1, writeAll());
}
