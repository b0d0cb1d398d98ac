import {
  stepsPerElement,
  stepsPerGeoMember,
  stepsPerGeoNumber,
  stepsPerGeoSearch,
  stepsPerPolygonEdge,
} from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { type Budget, forEachIndex, type Steps } from "../../executor/long/budget.ts";
import type { RetryJob } from "../../executor/long/job.ts";
import { isLargeRange, runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { sortByWords, unordered } from "../keys/sort-by-words.ts";
import { stepsToGather } from "../set/gathered-members.ts";
import { tooLong } from "../shared/element-reply.ts";
import { wrongType } from "../shared/errors.ts";
import { replySpan } from "../shared/reply.ts";
import { storeSortedSet } from "../shared/stored-members.ts";
import type { Part } from "../sorted-set/bounds.ts";
import { orderedHalf, ScoredMembers } from "../sorted-set/scored-members.ts";
import { type Area, distanceWithin, scoresWithin } from "./area.ts";
import { pointOf } from "./geohash.ts";
import { hasPolygon, Search, type SearchForm } from "./options.ts";
import { replyDistance, replyPoint } from "./text.ts";

const storesRadius = { since: 4, allocates: "result", event: ["zset", "georadiusstore"] } as const;

/** Commands that find the members of a geospatial index within an area. */
export const geoSearchCommands: EngineCommands = {
  geosearch: {
    run: (x) => search(x, "search"),
    since: 4,
    newArguments: { since: 9, areIn: (args) => hasPolygon(args, 2) },
    allocates: "none",
    event: "none",
  },
  geosearchstore: {
    run: (x) => search(x, "search"),
    since: 4,
    newArguments: { since: 9, areIn: (args) => hasPolygon(args, 3) },
    allocates: "result",
    event: ["zset", "geosearchstore"],
  },
  georadius: { run: (x) => search(x, "place"), ...storesRadius },
  georadius_ro: { run: (x) => search(x, "place"), since: 4, allocates: "none", event: "none" },
  georadiusbymember: { run: (x) => search(x, "member"), ...storesRadius },
  georadiusbymember_ro: { run: (x) => search(x, "member"), since: 4, allocates: "none", event: "none" },
};

const opened = new SortedSet();
const member = new Span();
/** The matches of the last finished command, whose buffers the next one reuses. */
let spare: Matches | undefined;

function search(x: Execution, form: SearchForm): void {
  const { out, command } = x;
  const key = command.name === "geosearchstore" ? 2 : 1;
  if (!opened.open(x, key)) {
    wrongType(x);
    return;
  }
  if (opened.count === 0) out.misses++;
  else out.hits++;
  const request = new Search(x, form, opened);
  if (!request.read(form)) return;
  if (opened.count > 0) x.extraWork += stepsPerGeoSearch;
  const found = spare ?? new Matches();
  spare = undefined;
  runJob(x, new SearchTask(x, (again) => search(again, form), key, request, found));
  if (x.slice !== undefined) return;
  found.clear();
  spare = found;
}

/** The job of one geospatial search. */
class SearchTask implements RetryJob {
  readonly isolation = "retry";
  readonly handler: Handler;
  readonly firstKey: number;
  readonly endKey: number;
  /** The number of members that have to be tested against the area. With a large polygon, each counts several times. */
  readonly lookups: number;
  readonly elements: number;
  isReading = true;
  readonly #request: Search;
  /** The cost of testing one member against the area. */
  readonly #stepsPerTest: number;
  readonly #zset = new SortedSet();
  readonly #parts: readonly Part[];
  readonly #found: Matches;

  constructor(x: Execution, handler: Handler, key: number, asked: Search, found: Matches) {
    this.#found = found;
    this.handler = handler;
    this.firstKey = key;
    this.endKey = key + 1;
    this.#request = asked;
    this.#stepsPerTest = stepsPerGeoMember + (asked.polygon?.vertices ?? 0) * stepsPerPolygonEdge;
    this.reopen(x);
    this.#parts = this.#zset.count === 0 ? [] : partsWithin(this.#zset, asked.area);
    const candidates = this.#parts.reduce((sum, { from, to }) => sum + to - from, 0);
    this.lookups = candidates * Math.floor(this.#stepsPerTest / stepsPerGeoMember);
    const hasLargePart = this.#parts.some(({ from, to }) =>
      isLargeRange(this.#zset.elements, from, to - from),
    );
    this.elements = hasLargePart ? Number.POSITIVE_INFINITY : this.lookups;
  }

  get workingBytes(): number {
    return this.#found.workingBytes + this.#found.bytes;
  }

  reopen(x: Execution): void {
    this.#zset.open(x, this.firstKey);
  }

  *steps(x: Execution, budget: Budget): Steps {
    const found = this.#found;
    const { direction, count, storeKey } = this.#request;
    yield* this.#find(budget);
    this.isReading = false;
    const order = yield* found.byDistance(direction, budget);
    const chosen = order.subarray(0, Math.min(count, order.length));
    if (storeKey > 0) yield* this.#store(x, chosen, budget);
    else yield* this.#reply(x, chosen, budget);
  }

  /** Finds the members within the area. With ANY, stops at the requested count. */
  *#find(budget: Budget): Steps {
    const { isAny, count } = this.#request;
    const { area } = this.#request;
    const found = this.#found;
    const wanted = isAny ? count : Number.POSITIVE_INFINITY;
    for (const { from, to } of this.#parts) {
      let rank = from;
      const compare = (place: Span, score: number): boolean => {
        rank++;
        const distance = distanceWithin(area, pointOf(score));
        if (distance >= 0) found.addPlace(place, score, distance);
        return found.count < wanted && !budget.spend(this.#stepsPerTest + (distance >= 0 ? place.length : 0));
      };
      while (!this.#zset.forEach(rank, to, false, compare)) {
        if (found.count >= wanted) return;
        yield;
      }
    }
  }

  *#store(x: Execution, order: Uint32Array, budget: Budget): Steps {
    const { storeKey, storesDistance, unit } = this.#request;
    const found = this.#found;
    const stored = new ScoredMembers();
    yield* forEachIndex(order.length, budget, (i) => {
      const index = order[i]!;
      const score = storesDistance ? found.distances[index]! / unit : found.scores[index]!;
      stored.addScored(
        found.read(index, member),
        score,
        x.keyspace.hashElement(member.bytes, member.from, member.to),
      );
      return stepsToGather(member);
    });
    yield* storeSortedSet(x, storeKey, stored, budget);
    x.out.integer(stored.count);
  }

  *#reply(x: Execution, order: Uint32Array, budget: Budget): Steps {
    const { out } = x;
    const { hasDistance, hasHash, hasCoordinates, unit } = this.#request;
    const found = this.#found;
    const parts = 1 + Number(hasDistance) + Number(hasHash) + Number(hasCoordinates);
    if (found.bytes + order.length * bytesPerMatch > x.state.limits.listingBytesMax) {
      out.error(tooLong(x, "search a smaller area or with COUNT"));
      return;
    }
    out.array(order.length);
    yield* forEachIndex(order.length, budget, (i) => {
      const index = order[i]!;
      if (parts > 1) out.array(parts);
      replySpan(x, found.read(index, member));
      if (hasDistance) replyDistance(out, found.distances[index]! / unit);
      if (hasHash) out.integer(found.scores[index]!);
      if (hasCoordinates) replyPoint(x, pointOf(found.scores[index]!));
      return stepsPerElement + member.length + (parts - 1) * stepsPerGeoNumber;
    });
  }
}

/** The rank ranges of a sorted set that may contain members within an area. */
function partsWithin(zset: SortedSet, area: Area): Part[] {
  return scoresWithin(area).map(({ first, end }) => {
    return { from: zset.rankOfScore(first, false), to: zset.rankOfScore(end, false) };
  });
}

/** The matching members, with the distance of each from the center in meters. */
class Matches extends ScoredMembers {
  distances = new Float64Array(64);

  override clear(): void {
    super.clear();
    if (this.distances.length > this.scores.length) this.distances = new Float64Array(this.scores.length);
  }

  addPlace(place: Span, score: number, distance: number): void {
    if (this.count === this.distances.length) {
      const grown = new Float64Array(this.count * 2);
      grown.set(this.distances);
      this.distances = grown;
    }
    this.distances[this.count] = distance;
    this.addScored(place, score);
  }

  /** The indexes of all matches in the requested order. The sort is stable. */
  byDistance(direction: Search["direction"], budget: Budget): Steps<Uint32Array> {
    const halves = new Uint32Array(this.distances.buffer);
    const wordAt = (index: number, place: number): number =>
      place > 1 ? 0 : orderedHalf(halves[index * 2 + 1]!, halves[index * 2]!, place);
    const sortKeys = direction === 0 ? unordered : { minWords: 2, wordAt };
    return sortByWords(this.count, sortKeys, budget, direction < 0);
  }
}

/** The maximum bytes that a reply adds per member: RESP framing and the output of all WITH options. */
const bytesPerMatch = 150;
