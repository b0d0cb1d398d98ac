import { commandTable } from "../../src/engine/commands/index.ts";
import type { Execution, Handler } from "../../src/engine/executor/execution.ts";
import type { State } from "../../src/engine/state/state.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { differenceOf } from "../../test/support/search/check-reply.ts";
import { differenceOfRows, expectedRows } from "../../test/support/search/check-rows.ts";
import { documentsOf } from "../../test/support/search/documents.ts";
import type { PlainResult } from "../../test/support/search/plain-aggregation.ts";
import type { Words } from "../../test/support/search/random-documents.ts";
import { type Arrival, QueryTrace } from "../../test/support/search/read-point.ts";
import type { SearchState } from "../run/search/states.ts";
import { type Checker, type Violation, Violations } from "./checker.ts";

/** A parameter of a query that its text does not use. Its value is a revision that the result must include. */
export const revisionParameter = "acknowledged";

/**
 * Invariant 46: each result of FT.SEARCH, FT.AGGREGATE and its cursors is the plain evaluation of the documents at its read point, is the same on all
 * members, and includes every acknowledged write. The checker observes the commands' handlers, so it sees the queries of
 * all clients on any kind of node.
 */
export class QueryChecker implements Checker {
  readonly name = "queries";
  readonly #violations = new Violations(this.name);
  readonly #reach: (state: SearchState) => void;
  /** The first reply to each query at each revision. */
  readonly #replies: Map<string, string> = new Map();
  /** The rows that each cursor has yet to return, by its ID. */
  readonly #cursors: Map<number, PlainResult> = new Map();
  /** The number of snapshots that each engine had loaded at its last query. */
  readonly #snapshotLoads: WeakMap<State, number> = new WeakMap();

  constructor(reach: (state: SearchState) => void = () => {}) {
    this.#reach = reach;
  }

  /** Observes all engines of this thread until the result is disposed. */
  observe(): Disposable {
    const handlers = commandTable.handlersById as (Handler | undefined)[];
    const original = [...handlers];
    const wrap = (name: string, wrapper: (x: Execution, run: Handler) => void): void => {
      const { id } = commandNamed(name)!;
      handlers[id] = (x) => wrapper(x, original[id]!);
    };
    wrap("ft.search", (x, run) => this.#search(x, run));
    wrap("ft.aggregate", (x, run) => this.#search(x, run));
    wrap("ft.cursor|read", (x, run) => this.#readCursor(x, run));
    wrap("kvorum|evict", (x, run) => this.#countRemoval("document-evicted", x, run));
    wrap("flushall", (x, run) => this.#countRemoval("documents-flushed", x, run));
    return { [Symbol.dispose]: () => void Object.assign(handlers, original) };
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }

  #search(x: Execution, run: Handler): void {
    const { state, args, out } = x;
    const words = Array.from({ length: args.count }, (_, at) => args.text(at));
    const trace = new QueryTrace(state, words[1]!);
    const { arrival } = trace;
    const index = state.indexes.find(words[1]!);
    const isBuilding = index !== undefined && state.indexes.statisticsOf(index).progress < 1;
    const start = out.length;
    trace.during(() => run(x));
    const { slice } = x;
    if (state.context.metOverdue) this.#countWait(state, words, arrival);
    else if (slice === undefined) this.#check(state, words, trace, out, start);
    else {
      if (trace.attempts === 0) this.#reach(isBuilding ? "query-waits-for-build" : "query-waits-for-marks");
      x.slice = (isGone) => {
        const sliceStart = out.length;
        const isDone = trace.during(() => slice(isGone));
        if (!isDone || isGone) return isDone;
        if (state.revision > arrival.revision) this.#reach("write-between-query-slices");
        this.#check(state, words, trace, out, sliceStart);
        return true;
      };
    }
  }

  /** Checks the reply that begins at `start`. */
  #check(state: State, words: Words, { readPoint }: QueryTrace, out: ReplyWriter, start: number): void {
    if (out.muted || out.overflowed || readPoint === undefined) return;
    const { revision } = readPoint;
    const acknowledged = Number(words[words.indexOf(revisionParameter) + 1]);
    if (acknowledged > revision)
      this.#violations.add(
        `A query saw revision ${revision}, and was sent after ${acknowledged} was acknowledged.`,
      );
    const bytes = out.buffer.subarray(start, out.length);
    const reply = decoded(bytes);
    if (reply instanceof ReplyError) return;
    if (words[0]!.toUpperCase() === "FT.SEARCH") this.#report(differenceOf(readPoint, words, reply));
    // The plain evaluation understands only the pipelines of the search client.
    else if (words.includes(revisionParameter)) this.#checkRows(words, expectedRows(readPoint, words), reply);
    if (words.includes("WITHCURSOR")) return;
    const loads = state.settings.snapshotLoads;
    if (loads > (this.#snapshotLoads.get(state) ?? 0)) this.#reach("query-after-snapshot");
    this.#snapshotLoads.set(state, loads);
    // Documents can expire without a new revision, if a log entry cannot remove them all.
    if (readPoint.hasExpired) this.#reach("query-before-removal");
    else
      this.#compareMembers(`${JSON.stringify(words)} in RESP${out.protocol} at revision ${revision}`, bytes);
  }

  #readCursor(x: Execution, run: Handler): void {
    const { args, out } = x;
    const words = Array.from({ length: args.count }, (_, at) => args.text(at));
    const during = (step: () => boolean): boolean => {
      const start = out.length;
      const isDone = step();
      if (out.length === start || out.muted || out.overflowed) return isDone;
      const reply = decoded(out.buffer.subarray(start, out.length));
      if (reply instanceof ReplyError) return isDone;
      const id = Number(words[3]);
      this.#checkRows(words, this.#cursors.get(id), reply);
      this.#cursors.delete(id);
      this.#reach("cursor-read");
      return isDone;
    };
    during(() => {
      run(x);
      return true;
    });
    const { slice } = x;
    if (slice !== undefined) x.slice = (isGone) => during(() => slice(isGone));
  }

  #checkRows(words: Words, expected: PlainResult | undefined, reply: Reply): void {
    if (expected?.pageSize === undefined) {
      this.#report(differenceOfRows(words, expected, reply));
      if ((expected?.rows.length ?? 0) > 1) this.#reach("aggregation-answered");
      return;
    }
    const { rows, pageSize } = expected;
    const [page, id] = reply as [Reply, number];
    this.#report(differenceOfRows(words, { ...expected, rows: rows.slice(0, pageSize) }, page));
    if ((id === 0) !== rows.length <= pageSize)
      this.#report(`${JSON.stringify(words)} has returned the cursor ${id} for ${rows.length} rows.`);
    if (id !== 0) this.#cursors.set(id, { ...expected, rows: rows.slice(pageSize) });
  }

  #report(difference: string): void {
    if (difference !== "") this.#violations.add(difference);
  }

  #compareMembers(query: string, bytes: Buffer): void {
    const reply = bytes.toString("latin1");
    const first = this.#replies.get(query);
    if (first === undefined) this.#replies.set(query, reply);
    else if (first === reply) this.#reach("query-repeated");
    else this.#violations.add(`${query} has two replies: ${JSON.stringify([first, reply])}`);
  }

  #countWait(state: State, words: Words, { timeMs }: Arrival): void {
    const schema = state.indexes.find(words[1]!)?.schema;
    if (schema === undefined) return;
    const later = new Map(documentsOf(state, schema, timeMs).map(({ key, fieldCount }) => [key, fieldCount]));
    for (const { key, fieldCount } of documentsOf(state, schema))
      if (later.get(key) !== fieldCount)
        this.#reach(later.has(key) ? "query-waits-for-field" : "query-waits-for-key");
  }

  #countRemoval(name: SearchState, x: Execution, run: Handler): void {
    const { state } = x;
    const schemas = state.isInTransaction ? [] : state.indexes.all.map(({ schema }) => schema);
    const count = (): number => schemas.flatMap((schema) => documentsOf(state, schema)).length;
    const before = count();
    run(x);
    if (count() < before) this.#reach(name);
  }
}

function decoded(bytes: Buffer): Reply {
  const decoder = new ReplyDecoder("bytes");
  decoder.push(bytes);
  decoder.next();
  return decoder.value;
}
