import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Context, Steps } from "../../../search/evaluation/context.ts";
import { evaluate } from "../../../search/evaluation/evaluate.ts";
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
import { requireIndex } from "./handler.ts";
import { isLongAggregation, isLongSearch, isLongTagList } from "./long-queries.ts";
import { runQuery } from "./query.ts";
import { tagValues } from "./tag-values.ts";

const read = { since: introducedIn.searchIndexes, allocates: "none", event: "none" } as const;

/** The commands that read the content of an index. It is not replicated, so no transaction or script may contain them. */
export const searchCommands: EngineCommands = {
  "ft.aggregate": {
    ...read,
    since: introducedIn.aggregations,
    isLongRequest: isLongAggregation,
    run: runAggregation,
  },
  "ft.search": { ...read, isLongRequest: isLongSearch, run: search },
  "ft.tagvals": { ...read, since: introducedIn.indexChanges, isLongRequest: isLongTagList, run: tagValues },
  "ft.info": { ...read, isLongRequest: isUnbuilt, run: info },
};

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
