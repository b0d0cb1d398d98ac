import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { noteAllocation } from "../../../base/memory/allocations.ts";
import type { Meter } from "../../../base/meter.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { SearchError } from "../../../search/errors.ts";
import type { Context, Pace, Steps } from "../../../search/evaluation/context.ts";
import { oversizedTerm, spaces } from "../../../search/evaluation/reader.ts";
import type { Schema } from "../../../search/schema.ts";
import { shown, tooLarge } from "../../../search/syntax/errors.ts";
import { workMaxOf } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { ContentReader } from "../../indexes/content-reader.ts";
import type { Indexes } from "../../indexes/indexes.ts";
import type { SearchIndex } from "../../indexes/search-index.ts";
import { meterOf } from "../json/execute.ts";
import { orReject, requireIndex, wordsAfterName } from "./handler.ts";

/** Parses the arguments after the name of the index. Throws SearchError. */
type Parse<Request> = (words: readonly string[], schema: Schema) => Request;

/**
 * Evaluates a request, and writes its reply to a writer that only this query uses. A SearchError or KvorumError replaces
 * the reply. It may be abandoned at any yield, and called again.
 */
type Answer<Request> = (context: Context, schema: Schema, request: Request, out: ReplyWriter) => Steps;

/** Executes a command that reads the index in argument 1. It waits for the index, and then sees one state in all its slices. */
export function runQuery<Request>(x: Execution, parse: Parse<Request>, answer: Answer<Request>): void {
  const query = new RunningQuery(x.state.indexes, parse, answer);
  if (query.advance(x)) return;
  runJob(x, {
    isolation: "none",
    elements: Number.POSITIVE_INFINITY,
    *steps(own) {
      while (!query.advance(own)) yield;
    },
  });
  const slice = x.slice!;
  x.slice = (isGone) => {
    if (isGone) query.close();
    return slice(isGone);
  };
  // The executor then discards the slices.
  if (x.state.context.metOverdue) query.close();
}

/** An evaluation on one state of an index. */
interface Attempt {
  readonly index: SearchIndex;
  readonly reader: ContentReader;
  readonly meter: Meter;
  readonly out: ReplyWriter;
  readonly steps: Steps;
}

class RunningQuery<Request> {
  readonly #indexes: Indexes;
  readonly #parse: Parse<Request>;
  readonly #answer: Answer<Request>;
  #attempt: Attempt | undefined;
  #hasWaited = false;
  #markSteps: number = limits.indexStepsPerSlice;
  #sliceSteps: number = limits.searchStepsPerSlice;

  constructor(indexes: Indexes, parse: Parse<Request>, answer: Answer<Request>) {
    this.#indexes = indexes;
    this.#parse = parse;
    this.#answer = answer;
  }

  /** Runs one slice. Returns true if it has replied. */
  advance(x: Execution): boolean {
    if (this.#attempt?.reader.isLost) {
      this.close();
      // Longer slices ensure that writers cannot make it start again forever.
      this.#sliceSteps *= 4;
    }
    const isDone = orReject(x, () => (this.#attempt ? this.#continue(x, this.#attempt) : this.#begin(x)));
    if (isDone !== false) this.close();
    return isDone !== false;
  }

  close(): void {
    if (this.#attempt === undefined) return;
    const { index, reader, out } = this.#attempt;
    this.#attempt = undefined;
    this.#indexes.release(index, reader);
    out.truncate(0);
    spareWriter = out;
  }

  /** Starts an attempt if the index is ready. The name is looked up each time, because the index may have been replaced. */
  #begin(x: Execution): boolean {
    const definition = requireIndex(x);
    if (definition === undefined) return true;
    const parse = (): Request => this.#parse(wordsAfterName(x), definition.schema);
    // A parsed query can take a hundred times the memory of its arguments, so a waiting one is parsed again.
    const request = this.#hasWaited ? undefined : parse();
    this.#hasWaited = true;
    const index = this.#indexes.open(definition);
    const readiness = this.#indexes.catchUp(index, this.#markSteps);
    if (readiness === "paused") throw new SearchError(pausedBuild);
    if (x.state.context.metOverdue) return true;
    if (readiness !== "ready") {
      // Longer slices ensure that writers cannot keep the index behind forever.
      if (index.isBuilt) this.#markSteps += limits.indexStepsPerSlice;
      return false;
    }
    const reader = index.reader();
    checkComplete(reader);
    const out = spareWriter ?? new ReplyWriter();
    spareWriter = undefined;
    out.protocol = x.out.protocol;
    // The meter limits the size of the reply.
    out.limitBytes = Number.POSITIVE_INFINITY;
    const context = contextOf(x, reader, this.#sliceSteps);
    const steps = this.#answer(context, index.schema, request ?? parse(), out);
    this.#attempt = { index, reader, meter: context.meter, out, steps };
    return this.#continue(x, this.#attempt);
  }

  #continue(x: Execution, { reader, meter, out, steps }: Attempt): boolean {
    try {
      if (steps.next().done !== true) {
        reader.pin(heapBytesMaxOf(x) * keptShare);
        return false;
      }
    } finally {
      x.work = meter.steps;
    }
    x.out.raw(out.buffer.subarray(0, out.length));
    return true;
  }
}

/** Rejects a query whose result might lack a document that is too large for the index. */
function checkComplete(reader: ContentReader): void {
  const term = reader.findTerm(spaces.missing, oversizedTerm);
  if (term === 0) return;
  reader.forEachWith(term, (id) => {
    if (reader.has(id))
      throw tooLarge(
        `the index is incomplete, because the key \`${shown(reader.keyOf(id))}\` has more than ${limits.searchDocumentBytesMax} indexed bytes or ${limits.searchValuesMax} values in a field, or did not fit in the memory of this member: split or delete it`,
      );
  });
}

function contextOf(x: Execution, index: ContentReader, sliceSteps: number): Context {
  const { name } = x.command;
  const { meter, isDue } = paceOf(x, sliceSteps);
  const bytesMax = heapBytesMaxOf(x);
  let [heldBytes, peakBytes] = [0, 0];
  return {
    index,
    meter,
    isDue,
    hold(bytes) {
      heldBytes += bytes;
      if (heldBytes <= peakBytes) return;
      // Long reads take turns only while they have allocated little.
      noteAllocation(heldBytes - peakBytes);
      peakBytes = heldBytes;
      if (heldBytes > bytesMax)
        throw new KvorumError(
          "TOO_LARGE",
          `${name.toUpperCase()} needs too much memory: use a lower LIMIT or a narrower query`,
        );
    },
  };
}

/** Returns the meter of a read that runs in slices, and the test for the end of each. */
export function paceOf(x: Execution, sliceSteps: number): Pace {
  const meter = meterOf(x, workMaxOf(x, true));
  let dueSteps = sliceSteps;
  return {
    meter,
    isDue() {
      if (meter.steps < dueSteps) return false;
      dueSteps = meter.steps + sliceSteps;
      return true;
    },
  };
}

function heapBytesMaxOf({ state }: Execution): number {
  return Math.min(state.limits.workingBytesMax, limits.searchHeapBytesMax);
}

/** The memory for the old versions of documents that change during all queries, as a fraction of that for the results of one. */
const keptShare = 1 / 4;
const pausedBuild =
  "OOM the index is incomplete, because its build has paused at 'maxmemory': free memory, raise the limit, or drop the index";
let spareWriter: ReplyWriter | undefined;
