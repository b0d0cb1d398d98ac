import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { SearchError } from "../../../search/errors.ts";
import { type Context, type Steps, stepsPerTerm } from "../../../search/evaluation/context.ts";
import { spaceOf } from "../../../search/evaluation/reader.ts";
import type { Schema, TagField } from "../../../search/schema.ts";
import type { Execution } from "../../executor/execution.ts";
import { runQuery } from "./query.ts";

/** Executes FT.TAGVALS. */
export function tagValues(x: Execution): void {
  runQuery(x, findTagField, writeTags);
}

export function findTagField([name]: readonly string[], { fields }: Schema): TagField {
  const field = fields.find((each) => each.name === name);
  if (field === undefined) throw new SearchError("No such field");
  if (field.type !== "TAG") throw new SearchError("Not a tag field");
  return field;
}

function* writeTags(context: Context, _: Schema, field: TagField, out: ReplyWriter): Steps {
  const { index, meter } = context;
  const tags: string[] = [];
  const add = (_term: number, tag: string): void => {
    meter.spend(stepsPerTerm + tag.length);
    // The tag is both in the list and in the reply.
    context.hold(tagBytes + 2 * tag.length);
    tags.push(tag);
  };
  for (const _size of index.forEachTerm(spaceOf(field), "", add)) if (context.isDue()) yield;
  out.set(tags.length);
  for (const tag of tags) {
    out.bulkText(tag);
    meter.checkOutput(out.length, "group by the field with FT.AGGREGATE and a cursor");
    meter.spend(stepsPerTerm + tag.length);
    if (context.isDue()) yield;
  }
}

const tagBytes = 48;
