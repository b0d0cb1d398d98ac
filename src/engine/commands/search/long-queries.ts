import { KvorumError } from "../../../base/errors.ts";
import { Meter } from "../../../base/meter.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { parseAggregation } from "../../../search/aggregation/request.ts";
import { SearchError } from "../../../search/errors.ts";
import type { Context } from "../../../search/evaluation/context.ts";
import { Planner } from "../../../search/evaluation/plan.ts";
import { spaceOf } from "../../../search/evaluation/reader.ts";
import { unscored } from "../../../search/evaluation/scores.ts";
import type { Request } from "../../../search/query.ts";
import type { Schema } from "../../../search/schema.ts";
import { parseRequest } from "../../../search/syntax/request.ts";
import type { SearchIndex } from "../../indexes/search-index.ts";
import type { State } from "../../state/state.ts";
import { wordsAfterName } from "./handler.ts";
import { findTagField } from "./tag-values.ts";

// The exported functions predict whether a query needs more than a few slices. A short one shares the log entry of the
// writes that are pipelined with it, whereas the writes after a long one wait for its reply.

export function isLongSearch(state: State, args: Arguments): boolean {
  return predict(state, args, (index) => hasMoreCandidates(index, args, parseRequest, shortCandidatesMax));
}

/** The work for each row grows with the steps and expressions of the aggregation, and thus with its size. */
export function isLongAggregation(state: State, args: Arguments): boolean {
  const rowsMax = Math.floor((shortCandidatesMax * bytesPerTest) / (args.to - args.from));
  return predict(state, args, (index) => hasMoreCandidates(index, args, parseAggregation, rowsMax));
}

export function isLongTagList(state: State, args: Arguments): boolean {
  return predict(state, args, (index) => {
    const space = spaceOf(findTagField(wordsAfterName({ args }), index.schema));
    let count = 0;
    for (const _size of index.reader().forEachTerm(space, "", () => void count++))
      if (count > shortCandidatesMax) break;
    return count > shortCandidatesMax;
  });
}

/** A query is long if it may wait for a build or take long to parse, and short if it is invalid. */
function predict({ indexes }: State, args: Arguments, isLong: (index: SearchIndex) => boolean): boolean {
  const index = indexes.findBuilt(args.text(1));
  if (index === undefined || args.to - args.from > shortQueryBytesMax) return true;
  try {
    return isLong(index);
  } catch (error) {
    if (error instanceof SearchError || error instanceof KvorumError) return false;
    throw error;
  }
}

function hasMoreCandidates(
  index: SearchIndex,
  args: Arguments,
  parse: (words: readonly string[], schema: Schema) => Pick<Request, "query">,
  max: number,
): boolean {
  const reader = index.reader();
  if (reader.documentCount <= max) return false;
  const { query } = parse(wordsAfterName({ args }), index.schema);
  const context: Context = { index: reader, meter: new Meter(), hold() {}, isDue: () => false };
  return new Planner(context, index.schema, unscored).conditionOf(query).estimate(max).next().value! > max;
}

/** The size up to which a query is parsed for a prediction. It allows a vector of 3,072 dimensions. */
const shortQueryBytesMax = 16_384;
/** Testing this many documents, or listing as many tags, takes a few milliseconds. */
const shortCandidatesMax = 2_000;
/** This many bytes of an aggregation, about two arguments, cost as much for each row as the test of one document. */
const bytesPerTest = 24;
