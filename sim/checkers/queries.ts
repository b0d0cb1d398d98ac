import { commandTable } from "../../src/engine/commands/index.ts";
import type { Execution, Handler } from "../../src/engine/executor/execution.ts";
import type { State } from "../../src/engine/state/state.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import { ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { differenceOf } from "../../test/support/search/check-reply.ts";
import { documentsOf } from "../../test/support/search/documents.ts";
import type { Words } from "../../test/support/search/random-documents.ts";
import { type Arrival, QueryTrace } from "../../test/support/search/read-point.ts";
import type { SearchState } from "../run/search/states.ts";
import { type Checker, type Violation, Violations } from "./checker.ts";

/** A parameter of a query that its text does not use. Its value is a revision that the result must include. */
export const revisionParameter = "acknowledged";

/**
 * Invariant 46: each result of FT.SEARCH is the plain evaluation of the documents at its read point, is the same on all
 * members, and includes every acknowledged write. The checker observes the command's handler, so it sees the queries of
 * all clients on any kind of node.
 */
export class QueryChecker implements Checker {
  readonly name = "queries";
  readonly #violations = new Violations(this.name);
  readonly #reach: (state: SearchState) => void;
  /** The first reply to each query at each revision. */
  readonly #replies: Map<string, string> = new Map();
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
    const decoder = new ReplyDecoder("bytes");
    decoder.push(bytes);
    decoder.next();
    if (decoder.value instanceof ReplyError) return;
    const difference = differenceOf(readPoint, words, decoder.value);
    if (difference !== "") this.#violations.add(difference);
    const loads = state.settings.snapshotLoads;
    if (loads > (this.#snapshotLoads.get(state) ?? 0)) this.#reach("query-after-snapshot");
    this.#snapshotLoads.set(state, loads);
    // Documents can expire without a new revision, if a log entry cannot remove them all.
    if (readPoint.hasExpired) this.#reach("query-before-removal");
    else
      this.#compareMembers(`${JSON.stringify(words)} in RESP${out.protocol} at revision ${revision}`, bytes);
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
