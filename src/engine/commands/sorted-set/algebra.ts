import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { type Budget, forEachIndex, type Steps } from "../../executor/long/budget.ts";
import type { RetryJob } from "../../executor/long/job.ts";
import { runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { indexesFor, type PackIndex } from "../../storage/trees/pack-index.ts";
import type { HashMerge } from "../../structures/collections/hash-merge.ts";
import {
  bytesOfLookups,
  eachMerged,
  elementsOfLookups,
  fewMembers,
  isQuicker,
  stepsToCombine,
  stepsToLookUp,
  sumOf,
  walkedByDifference,
  walkedByIntersection,
  workOfDifference,
  workOfIntersection,
  workOfMerge,
} from "../set/merged-sets.ts";
import { readLimit } from "../shared/combined-keys.ts";
import { findKey } from "../shared/lookup.ts";
import { storeSortedSet } from "../shared/stored-members.ts";
import {
  type Aggregate,
  aggregatesCount,
  type Options,
  orZero,
  readOptions,
  readSources,
  type Source,
  weighted,
} from "./algebra-arguments.ts";
import { isTooLong, MemberReply } from "./member-reply.ts";
import { ScoredMembers } from "./scored-members.ts";
import { ScoredSet } from "./scored-set.ts";

/** An operation that combines several sorted sets into one. */
interface Operation {
  /** Estimates the work, as a number of member lookups, for input sets of the given sizes. */
  readonly elements: (counts: readonly number[]) => number;
  /**
   * Returns the index of the set whose members are looked up in the others, or -1. Omitted for a union, which
   * does no such lookups.
   */
  readonly walked?: (counts: readonly number[]) => number;
  /** Computes the operation and collects its members in `task.result`. */
  readonly gather: (task: UnionTask, budget: Budget) => GatherSteps;
  readonly isWeighed: boolean;
}

type GatherSteps = Steps;

const union: Operation = { elements: workOfMerge, gather: unite, isWeighed: true };
const intersection: Operation = {
  elements: workOfIntersection,
  walked: walkedByIntersection,
  gather: intersect,
  isWeighed: true,
};
const difference: Operation = {
  elements: workOfDifference,
  walked: walkedByDifference,
  gather: subtract,
  isWeighed: false,
};

/** Registration fields shared by the read-only commands below. */
const reads = { since: 4, allocates: "none", event: "none" } as const;
const newArguments = { since: 8, areIn: aggregatesCount } as const;

/** Commands that combine several sorted sets. A set counts as a sorted set whose scores are all 1. */
export const sortedSetUnionCommands: EngineCommands = {
  zunion: { run: combining(union), ...reads, newArguments, isLong: workOfMerge },
  zinter: { run: combining(intersection), ...reads, newArguments, isLong: workOfIntersection },
  zdiff: { run: combining(difference), ...reads, isLong: workOfDifference },
  zunionstore: {
    run: combining(union),
    since: 4,
    newArguments,
    allocates: "result",
    event: ["zset", "zunionstore"],
  },
  zinterstore: {
    run: combining(intersection),
    since: 4,
    newArguments,
    allocates: "result",
    event: ["zset", "zinterstore"],
  },
  zdiffstore: { run: combining(difference), since: 4, allocates: "result", event: ["zset", "zdiffstore"] },
  zintercard: { run: zintercard, ...reads, isLong: workOfIntersection },
};

const walked = new ScoredSet();
const searched = new ScoredSet();
const member = new Span();
/** The result object of the last finished command, which the next one reuses. */
let spare: ScoredMembers | undefined;

function combining(operation: Operation): Handler {
  return function run(x) {
    const isStored = x.command.isWrite;
    const first = isStored ? 2 : 1;
    const sources = readSources(x, first);
    if (sources === undefined) return;
    const options = readOptions(x, first + 1 + sources.length, sources, operation.isWeighed);
    if (options === undefined) return;
    begin(x, new UnionTask(x, run, sources, operation, options));
  };
}

function begin(x: Execution, task: UnionTask): void {
  runJob(x, task);
  if (x.slice !== undefined) return;
  task.result.clear();
  spare = task.result;
}

/** The job of one sorted set operation. */
class UnionTask implements RetryJob {
  readonly isolation = "retry";
  readonly handler: Handler;
  x: Execution;
  readonly sources: readonly Source[];
  readonly elements: number;
  readonly bytes: number;
  readonly lookups: number;
  readonly work: number;
  isReading = true;
  readonly result: ScoredMembers = spare ?? new ScoredMembers();
  readonly options: Options;
  readonly #operation: Operation;

  constructor(
    x: Execution,
    handler: Handler,
    sources: readonly Source[],
    operation: Operation,
    options: Options,
  ) {
    spare = undefined;
    this.x = x;
    this.sources = sources;
    this.handler = handler;
    const counts = countsOf(sources);
    this.lookups = operation.elements(counts);
    this.elements = elementsOfLookups(x, this.lookups);
    const handles = sources.map(({ handle }) => handle);
    this.bytes = bytesOfLookups(x, handles, this.lookups);
    this.work = stepsToCombine(x, handles, operation.walked?.(counts) ?? -1, this);
    this.options = options;
    this.#operation = operation;
  }

  get firstKey(): number {
    return this.sources[0]!.key;
  }

  get endKey(): number {
    return this.firstKey + this.sources.length;
  }

  get workingBytes(): number {
    return this.result.workingBytes;
  }

  reopen(x: Execution): void {
    for (const source of this.sources) source.handle = findKey(x, source.key);
  }

  *steps(x: Execution, budget: Budget): Steps {
    this.x = x;
    const { result, options } = this;
    yield* this.#operation.gather(this, budget);
    this.isReading = false;
    if (options.ending !== undefined) options.ending(x);
    else if (x.command.isWrite) {
      yield* storeSortedSet(x, 1, result, budget);
      x.out.integer(result.count);
    } else if (!isTooLong(x, result.bytes, result.count)) {
      const order = yield* result.order(budget);
      const reply = new MemberReply();
      reply.begin(x, result.count, options.hasScores);
      yield* forEachIndex(order.length, budget, (i) => {
        reply.write(result.read(order[i]!, member), result.scores[order[i]!]!);
        return 0;
      });
    }
  }
}

/**
 * Sorts the inputs from smallest to largest. Redis adds scores in this order, which affects floating-point
 * rounding.
 */
function bySize(sources: readonly Source[]): Source[] {
  return sources.toSorted((a, b) => a.count - b.count);
}

function countsOf(sources: readonly Source[]): number[] {
  return sources.map(({ count }) => count);
}

function unite({ x, sources, result, options }: UnionTask, budget: Budget): GatherSteps {
  const { aggregate } = options;
  const ordered = bySize(sources);
  if (sumOf(countsOf(sources)) > fewMembers) {
    return merged(x, ordered, budget, (merge) => {
      const sum = aggregateOf(merge, ordered, aggregate, orZero);
      return result.addScored(merge.read(member), sum, merge.hash);
    });
  }
  return eachMember(x, ordered, 1, budget, (found, score, source) => {
    result.merge(found, hashOf(x, found), orZero(weighted(source, score)), aggregate);
    return true;
  });
}

/**
 * Aggregates the weighted scores of the merge's current member over the sets that contain it. A weighted
 * score may be NaN (infinity times zero): the first then becomes 0, and the others are passed through
 * `clean`.
 */
function aggregateOf(
  { having, found }: HashMerge,
  sources: readonly Source[],
  aggregate: Aggregate,
  clean: (score: number) => number,
): number {
  let sum = orZero(weighted(sources[having[0]!.index]!, having[0]!.score));
  for (let i = 1; i < found; i++) {
    const { score, index } = having[i]!;
    sum = aggregate(sum, clean(weighted(sources[index]!, score)));
  }
  return sum;
}

function intersect({ x, sources, result, options }: UnionTask, budget: Budget): GatherSteps {
  const { aggregate } = options;
  const ordered = bySize(sources);
  const [smallest, ...others] = ordered;
  const lookups = Math.max(1, others.length);
  if (!isQuicker(smallest!.count * lookups, countsOf(sources))) {
    return merged(x, ordered, budget, (merge) => {
      if (merge.found < ordered.length) return true;
      const sum = aggregateOf(merge, ordered, aggregate, (score) => score);
      return result.addScored(merge.read(member), sum, merge.hash);
    });
  }
  const indexes = indexesFor(others.length, smallest!.count);
  return eachMember(x, [smallest!], lookups, budget, (found, score) => {
    let sum = orZero(weighted(smallest!, score));
    for (let i = 0; i < others.length; i++) {
      const source = others[i]!;
      const other = scoreIn(x, source.handle, found, indexes[i]);
      if (other === undefined) return true;
      sum = aggregate(sum, weighted(source, other));
    }
    return result.addScored(found, sum, hashOf(x, found));
  });
}

function subtract({ x, sources, result }: UnionTask, budget: Budget): GatherSteps {
  const [first, ...others] = sources;
  if (!isQuicker(first!.count * others.length, countsOf(sources))) {
    return merged(x, sources, budget, (merge) => {
      const { score, index } = merge.having[0]!;
      if (merge.found > 1 || index > 0) return true;
      return result.addScored(merge.read(member), score, merge.hash);
    });
  }
  const indexes = indexesFor(others.length, first!.count);
  return eachMember(x, [first!], Math.max(1, others.length), budget, (found, score) => {
    const isElsewhere = others.some(({ handle }, i) => scoreIn(x, handle, found, indexes[i]) !== undefined);
    return isElsewhere || result.addScored(found, score, hashOf(x, found));
  });
}

function hashOf({ keyspace }: Execution, { bytes, from, to }: Span): number {
  return keyspace.hashElement(bytes, from, to);
}

/** Visits each distinct member of the input sets once, in hash order. See `eachMerged`. */
function* merged(
  x: Execution,
  sources: readonly Source[],
  budget: Budget,
  visit: (merge: HashMerge) => boolean,
): GatherSteps {
  yield* eachMerged(x, sources.length, (i) => sources[i]!.handle, budget, visit);
}

/**
 * Visits the members of `sources` until `visit` returns false. `lookups` is the number of other sets in which
 * `visit` looks up each member, and is used to count the work.
 */
function* eachMember(
  { keyspace }: Execution,
  sources: readonly Source[],
  lookups: number,
  budget: Budget,
  visit: (found: Span, score: number, source: Source) => boolean,
): GatherSteps {
  for (const source of sources) {
    for (let rank = 0; rank < source.count;) {
      let shouldContinue = true;
      walked.open(keyspace, source.handle);
      const isAtEnd = walked.forEach(rank, source.count, (found, score) => {
        rank++;
        shouldContinue = visit(found, score, source);
        return shouldContinue && !budget.spend(stepsToLookUp(found, lookups));
      });
      if (!shouldContinue) return;
      if (!isAtEnd) yield;
    }
  }
}

/** The score of a member in a set; undefined if the set has no such member. */
function scoreIn(
  x: Execution,
  handle: number,
  found: Span,
  index: PackIndex | undefined,
): number | undefined {
  searched.open(x.keyspace, handle);
  return searched.scoreOf(found, index);
}

/** ZINTERCARD numkeys key [key ...] [LIMIT limit]. */
function zintercard(x: Execution): void {
  const sources = readSources(x, 1);
  if (sources === undefined) return;
  const limit = readLimit(x, 2 + sources.length);
  if (limit === undefined) return;
  let count = 0;
  const counting: Operation = {
    ...intersection,
    gather({ x: own, sources: all }, budget) {
      const [smallest, ...others] = bySize(all);
      const lookups = Math.max(1, others.length);
      const take = (isCommon: boolean): boolean => {
        if (isCommon) count++;
        return count < limit;
      };
      if (!isQuicker(smallest!.count * lookups, countsOf(all)))
        return merged(own, all, budget, ({ found }) => take(found === all.length));
      const indexes = indexesFor(others.length, smallest!.count);
      return eachMember(own, [smallest!], lookups, budget, (found) =>
        take(others.every(({ handle }, i) => scoreIn(own, handle, found, indexes[i]) !== undefined)),
      );
    },
  };
  const options: Options = { aggregate: Math.max, hasScores: false, ending: ({ out }) => out.integer(count) };
  begin(x, new UnionTask(x, zintercard, sources, counting, options));
}
