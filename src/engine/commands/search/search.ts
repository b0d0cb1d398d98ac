import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { Meter } from "../../../base/meter.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { SearchError } from "../../../search/errors.ts";
import type { Context, Steps } from "../../../search/evaluation/context.ts";
import { evaluate } from "../../../search/evaluation/evaluate.ts";
import { Planner } from "../../../search/evaluation/plan.ts";
import { unscored } from "../../../search/evaluation/scores.ts";
import type { Request } from "../../../search/query.ts";
import { writeInfo } from "../../../search/replies/info.ts";
import { writeResults } from "../../../search/replies/results.ts";
import type { Schema } from "../../../search/schema.ts";
import { parseRequest } from "../../../search/syntax/request.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { IndexDefinition } from "../../indexes/definition.ts";
import { isIndexed } from "../../indexes/key-documents.ts";
import type { State } from "../../state/state.ts";
import { introducedIn } from "../../version.ts";
import { runAggregation } from "./aggregate.ts";
import { requireIndex, wordsAfterName } from "./handler.ts";
import { runQuery } from "./query.ts";
import { tagValues } from "./tag-values.ts";

const read = { since: introducedIn.searchIndexes, allocates: "none", event: "none" } as const;

/** The commands that read the content of an index. It is not replicated, so no transaction or script may contain them. */
export const searchCommands: EngineCommands = {
  "ft.aggregate": { ...read, since: introducedIn.aggregations, isLong: true, run: runAggregation },
  "ft.search": { ...read, isLongRequest: isLongSearch, run: search },
  "ft.tagvals": { ...read, since: introducedIn.indexChanges, isLong: true, run: tagValues },
  "ft.info": { ...read, isLongRequest: isUnbuilt, run: info },
};

/** Predicts from the number of candidates whether a query needs more than a few slices. */
function isLongSearch({ indexes }: State, args: Arguments): boolean {
  const index = indexes.findBuilt(args.text(1));
  if (index === undefined || args.to - args.from > shortQueryBytesMax) return true;
  const reader = index.reader();
  if (reader.documentCount <= shortCandidatesMax) return false;
  try {
    const { query } = parseRequest(wordsAfterName({ args }), index.schema);
    const context: Context = { index: reader, meter: new Meter(), hold() {}, isDue: () => false };
    const estimate = new Planner(context, index.schema, unscored)
      .conditionOf(query)
      .estimate(shortCandidatesMax);
    return estimate.next().value! > shortCandidatesMax;
  } catch (error) {
    if (error instanceof SearchError || error instanceof KvorumError) return false;
    throw error;
  }
}

function isUnbuilt({ indexes }: State, args: Arguments): boolean {
  return indexes.findBuilt(args.text(1)) === undefined;
}

function search(x: Execution): void {
  runQuery(x, parseRequest, answer);
}

function* answer(context: Context, schema: Schema, request: Request, out: ReplyWriter): Steps {
  const results = yield* evaluate(context, schema, request);
  yield* writeResults(out, request, results, (id) => context.index.open(id), context);
}

/**
 * FT.INFO does not wait for a build, whose progress it reports. Applications number new keys from `num_docs`, so it counts
 * the keys until the build is complete.
 */
function info(x: Execution): void {
  let progress: { of: IndexDefinition; markSteps: number; documents: number; cursor?: number } | undefined;
  /** Runs one slice, and returns true if it has replied. It starts again if the index was altered or replaced. */
  const advance = (own: Execution): boolean => {
    const definition = requireIndex(own);
    if (definition === undefined) return true;
    const { indexes } = own.state;
    const { keyspace } = own;
    const index = indexes.open(definition);
    if (progress?.of !== definition) progress = { of: definition, markSteps: 0, documents: 0 };
    const count = progress;
    if (count.cursor === undefined) {
      count.markSteps += limits.indexStepsPerSlice;
      // Starting the build of this index would keep the indexes that are created next from sharing its scan.
      if (!index.isBuilt) indexes.maintain(limits.indexStepsPerSlice);
      if (index.isBuilt && indexes.catchUp(index, count.markSteps) === "working" && index.isBuilt)
        return false;
      const { documents, failures } = index.statistics;
      [count.documents, count.cursor] = index.isBuilt ? [documents, -1] : [-failures, 0];
    }
    if (count.cursor >= 0)
      count.cursor = keyspace.walk(count.cursor, limits.keysPerSlice, (handle) => {
        if (isIndexed(keyspace, handle, index.schema)) count.documents++;
      });
    if (count.cursor >= 0) return false;
    const statistics = { ...indexes.statisticsOf(definition), documents: Math.max(0, count.documents) };
    writeInfo(own.out, definition.name, definition.schema, statistics);
    return true;
  };
  if (advance(x) || x.state.context.metOverdue) return;
  runJob(x, {
    isolation: "none",
    elements: Number.POSITIVE_INFINITY,
    *steps(own) {
      while (!advance(own)) yield;
    },
  });
}

/** The size up to which a query is parsed for a prediction. It allows a vector of 3,072 dimensions. */
const shortQueryBytesMax = 16_384;
/** Testing this many documents takes a few milliseconds. */
const shortCandidatesMax = 2_000;
