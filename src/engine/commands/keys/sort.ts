import { limits } from "../../../base/limits.ts";
import { parseTextDouble } from "../../../base/math/parse-double.ts";
import { stepsPerElement, stepsPerSortedElement } from "../../costs.ts";
import { callWriter } from "../../executor/call-writer.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { type Budget, forEachIndex, type Steps } from "../../executor/long/budget.ts";
import type { RetryJob } from "../../executor/long/job.ts";
import { runJob } from "../../executor/long/runner.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { kindOf, kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Elements } from "../../structures/collections/elements.ts";
import { GatheredMembers } from "../set/gathered-members.ts";
import { sumOf } from "../set/merged-sets.ts";
import { readInteger } from "../shared/arguments.ts";
import { bulkBytes } from "../shared/element-reply.ts";
import { rejectSyntax, wrongType } from "../shared/errors.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { replySpan } from "../shared/reply.ts";
import { storeList } from "../shared/stored-members.ts";
import { orderedHalf } from "../sorted-set/scored-members.ts";
import { type SortKeys, sortByWords, unordered } from "./sort-by-words.ts";
import { SortPatterns } from "./sort-pattern.ts";

export const sortCommands: EngineCommands = {
  sort: { run: sort, since: 4, allocates: "result", event: ["list", "sortstore"], isLong: sumOf },
  sort_ro: { run: sort, since: 4, allocates: "none", event: "none", isLong: sumOf },
};

interface SortOptions {
  isDescending: boolean;
  isAlpha: boolean;
  /** The offset and count of LIMIT. A negative count means no limit. */
  offset: number;
  count: number;
  by: SortPatterns | undefined;
  /** Whether sorting is skipped, because the BY pattern has no "*". */
  isUnsorted: boolean;
  readonly gets: SortPatterns;
  /** The argument index of the STORE key, or 0 without STORE. */
  store: number;
}

function sort(x: Execution): void {
  const options = readOptions(x);
  if (options === undefined) return;
  // Limits added by a later release normally do not apply when old log entries are replayed. This one does,
  // because in earlier releases an overlong key corrupted the key index.
  if (options.store > 0 && x.args.lengthOf(options.store) > limits.keyBytesMax) {
    x.out.error(`TOO_LARGE a key may have ${limits.keyBytesMax} bytes`);
    return;
  }
  const handle = readKey(x, 1);
  const kind = handle === 0 ? kinds.list : kindOf(x.keyspace.arena, handle);
  if (kind !== kinds.list && kind !== kinds.set && kind !== kinds.zset) {
    wrongType(x);
    return;
  }
  // A set's iteration order differs from that in Redis, and a stored result or a script must not depend on
  // it. So sort it lexicographically.
  if (kind === kinds.set && options.isUnsorted && (options.store > 0 || x.out === callWriter))
    Object.assign(options, { isUnsorted: false, isAlpha: true, by: undefined });
  const found = spare ?? new GatheredMembers();
  spare = undefined;
  runJob(x, new SortTask(x, kind, handle, options, found));
  if (x.slice !== undefined) return;
  found.clear();
  spare = found;
}

/** The elements of the last finished command, whose buffers the next one reuses. */
let spare: GatheredMembers | undefined;

function readsKeys({ by, gets }: SortOptions): boolean {
  return by?.readsKeys === true || gets.readsKeys;
}

/** The job of one SORT. */
class SortTask implements RetryJob {
  readonly isolation = "retry";
  readonly handler: Handler = sort;
  readonly firstKey = 1;
  readonly endKey = 2;
  readonly elements: number = 0;
  readonly bytes: number = 0;
  readonly lookups: number = 0;
  readonly work: number;
  isReading = true;
  readonly #count: number;
  readonly #collection: Elements;
  readonly #options: SortOptions;
  readonly #found: GatheredMembers;
  /**
   * The sort key of each element with ALPHA; the same object as `#found` if the elements are their own keys.
   * Without ALPHA, the numeric sort keys are in `#scores`.
   */
  readonly #weights: GatheredMembers;
  readonly #scores: Float64Array;
  /** Bytes of the values that BY has read. */
  #patternBytes = 0;

  constructor(x: Execution, kind: 1 | 2 | 4, handle: number, options: SortOptions, found: GatheredMembers) {
    this.#found = found;
    this.#collection = new Elements(kind);
    this.#collection.openRecord(x.keyspace, handle);
    this.#count = this.#collection.count;
    // A read that runs in time slices cannot detect changes to the keys that its patterns refer to. So
    // SORT_RO with such patterns runs without yielding.
    if (!readsKeys(options) || x.command.isWrite || !x.maySlice) {
      // Estimate the job's size. Each GET adds one result per element. Values read from other keys may have
      // any length, so such a job always counts as large.
      const times = Math.max(1, options.gets.count);
      this.lookups = this.#count;
      this.elements = readsKeys(options) ? Number.POSITIVE_INFINITY : this.#count * times;
      this.bytes = this.#collection.bytes * times;
    }
    this.work = stepsOfPatterns(x, this.#collection, options);
    this.#options = options;
    const hasWeights = options.isAlpha && (options.by !== undefined || options.store === 0);
    this.#weights = hasWeights ? new GatheredMembers() : found;
    this.#scores = new Float64Array(options.isAlpha || options.isUnsorted ? 0 : this.#count);
  }

  get workingBytes(): number {
    return this.#found.workingBytes + (this.#weights === this.#found ? 0 : this.#weights.bytes);
  }

  reopen(x: Execution): void {
    this.#collection.openRecord(x.keyspace, findKey(x, 1));
  }

  *steps(x: Execution, budget: Budget): Steps {
    const found = this.#found;
    const { isDescending, offset, count, gets, store: target } = this.#options;
    found.reserve(this.#count);
    while (found.count < this.#count) {
      if (!this.#weigh(x, budget)) {
        x.out.error("ERR One or more scores can't be converted into double");
        return;
      }
      if (this.#patternBytes > x.state.limits.multipliedBytesMax && x.state.rules.boundedAmplification) {
        x.out.error(tooManyBytes(x));
        return;
      }
      if (found.count < this.#count) yield;
    }
    this.isReading = false;
    const { isUnsorted } = this.#options;
    const order = yield* sortByWords(found.count, this.#order(), budget, isDescending && !isUnsorted);
    // A set has no order to reverse.
    if (isUnsorted && isDescending && this.#collection.kind !== kinds.set) order.reverse();
    const from = Math.min(Math.max(offset, 0), order.length);
    const chosen = order.subarray(from, count < 0 ? order.length : from + count);
    const parts = Math.max(1, gets.count);
    const readElement: Read = (i, into) => found.read(chosen[Math.floor(i / parts)]!, into);
    const resultCount = chosen.length * parts;
    if (target > 0) {
      const readStored: Read = (i, into) => {
        readElement(i, into);
        if (gets.count > 0 && !gets.read(x, i % parts, into)) into.set(none, 0, 0);
      };
      // Building the list cannot be aborted halfway, so first collect what the patterns return.
      const stored =
        gets.count > 0 && x.state.rules.boundedAmplification
          ? yield* collect(x, resultCount, readStored, budget)
          : readStored;
      if (stored === undefined) {
        x.out.error(tooManyBytes(x));
        return;
      }
      yield* storeList(x, target, resultCount, stored, budget);
      x.out.integer(resultCount);
      return;
    }
    x.out.array(resultCount);
    yield* forEachIndex(resultCount, budget, (i) => {
      readElement(i, span);
      if (gets.count === 0) replySpan(x, span);
      else gets.reply(x, i % parts, span);
      return stepsPerElement + span.length;
    });
  }

  /**
   * Copies the next elements and computes their sort keys, until the time slice's budget is spent. Returns
   * false if a numeric sort key is not a number.
   */
  #weigh(x: Execution, budget: Budget): boolean {
    const { isAlpha, isUnsorted, by, store: target } = this.#options;
    const elements = this.#collection;
    const found = this.#found;
    for (elements.seekRank(found.count); elements.isAtElement && !budget.isSpent(); elements.forward()) {
      elements.pack.readKey(elements.pack.at, span);
      const index = found.count;
      found.add(span, 1);
      x.work += stepsPerSortedElement + span.length;
      if (isUnsorted) continue;
      const hasWeight = by === undefined || by.read(x, 0, span);
      if (hasWeight) x.work += span.length;
      if (hasWeight && by !== undefined) this.#patternBytes += span.length;
      if (isAlpha) {
        // Without STORE, Redis compares C strings, which end at a zero byte. With STORE it compares all
        // bytes.
        if (hasWeight && target === 0) cutAtZero(span);
        if (this.#weights !== found)
          this.#weights.add(hasWeight ? span : span.set(none, 0, 0), hasWeight ? 1 : 0);
      } else if (hasWeight) {
        const score = parseTextDouble(span.bytes, span.from, span.to);
        if (score === undefined) return false;
        this.#scores[index] = score;
      }
    }
    return true;
  }

  #order(): SortKeys {
    const { isUnsorted, isAlpha } = this.#options;
    if (isUnsorted) return unordered;
    const weights = this.#weights;
    const found = this.#found;
    // With ALPHA, elements whose BY key does not exist come first.
    if (isAlpha)
      return {
        minWords: 1,
        wordAt: (i, position) => (position === 0 ? weights.hashes[i]! : weights.wordAt(i, position - 1)),
      };
    const halves = new Uint32Array(this.#scores.buffer);
    return {
      minWords: 2,
      wordAt: (i, position) =>
        position > 1
          ? found.wordAt(i, position - 2)
          : orderedHalf(halves[i * 2 + 1]!, halves[i * 2]!, position),
    };
  }
}

/** Estimates the CPU cost, in the steps of costs.ts, of applying the BY and GET patterns to the elements. */
function stepsOfPatterns(
  x: Execution,
  { count: elements, bytes }: Elements,
  { by, gets, offset, count }: SortOptions,
): number {
  if (elements === 0) return 0;
  const stepsOf = (patterns: SortPatterns): number => {
    let steps = 0;
    for (let i = 0; i < patterns.count; i++)
      steps += stepsPerElement + patterns.stepsFor(x, i, bytes / elements);
    return steps;
  };
  const chosen = Math.max(0, Math.min(elements - Math.max(offset, 0), count < 0 ? elements : count));
  return (by === undefined ? 0 : elements * stepsOf(by)) + chosen * stepsOf(gets);
}

/** Points `into` at the value with an index. */
type Read = (index: number, into: Span) => unknown;

/**
 * Copies the values that `read` returns for the indexes below `count`, and returns a function that reads the
 * copies. Returns undefined if they exceed `limits.multipliedBytesMax`.
 */
function* collect(x: Execution, count: number, read: Read, budget: Budget): Steps<Read | undefined> {
  const values = new GatheredMembers();
  for (let i = 0; i < count; i++) {
    read(i, span);
    if (values.bytes + span.length + i * bulkBytes > x.state.limits.multipliedBytesMax) return undefined;
    values.add(span);
    if (budget.spend(stepsPerElement + span.length)) yield;
  }
  return (index, into) => values.read(index, into);
}

function tooManyBytes(x: Execution): string {
  return `TOO_LARGE SORT may read ${x.state.limits.multipliedBytesMax} bytes through BY or GET: sort fewer elements${orMoreMemory(x.state.limits, "multipliedBytesMax")}`;
}

function readOptions(x: Execution): SortOptions | undefined {
  const { args } = x;
  const gets: number[] = [];
  const options: Omit<SortOptions, "gets"> = {
    isDescending: false,
    isAlpha: false,
    offset: 0,
    count: -1,
    by: undefined,
    isUnsorted: false,
    store: 0,
  };
  for (let i = 2; i < args.count; i++) {
    const left = args.count - i - 1;
    if (args.is(i, "asc")) options.isDescending = false;
    else if (args.is(i, "desc")) options.isDescending = true;
    else if (args.is(i, "alpha")) options.isAlpha = true;
    else if (args.is(i, "limit") && left >= 2) {
      const offset = readInteger(x, ++i);
      const count = offset === undefined ? undefined : readInteger(x, ++i);
      if (offset === undefined || count === undefined) return undefined;
      options.offset = Number(offset);
      options.count = Number(count);
    } else if (args.is(i, "store") && left >= 1 && x.command.isWrite) options.store = ++i;
    else if (args.is(i, "by") && left >= 1) {
      i++;
      // As in Redis, a constant pattern such as "nosort" disables sorting even if another BY follows.
      if (options.isUnsorted && x.state.rules.constantSortPattern) continue;
      options.by = new SortPatterns(args, [i]);
      options.isUnsorted = !options.by.readsKeys;
    } else if (args.is(i, "get") && left >= 1) gets.push(++i);
    else return rejectSyntax(x);
  }
  return { ...options, gets: new SortPatterns(args, gets) };
}

/** Truncates `text` at its first zero byte. */
function cutAtZero(text: Span): void {
  const { bytes, from, to } = text;
  let end = from;
  while (end < to && bytes[end] !== 0) end++;
  text.to = end;
}

const none: Buffer = Buffer.alloc(0);
const span: Span = new Span();
