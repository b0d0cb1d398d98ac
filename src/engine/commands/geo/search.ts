import { limits } from "../../../base/limits.ts";
import { stepsPerElement, stepsPerGeoMember, stepsPerGeoNumber } from "../../costs.ts";
import type { EngineCommands, Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { sortByWords, unordered } from "../keys/sort-by-words.ts";
import { stepsToGather } from "../set/gathered-members.ts";
import { replySpan, wrongType } from "../shared/access.ts";
import { tooLong } from "../shared/element-reply.ts";
import { carryOut, forEachBelow, type LongWork, type Steps } from "../shared/long-work.ts";
import { isLongRange, needsSlices, type Pace } from "../shared/pace.ts";
import { storeSortedSet } from "../shared/stored-members.ts";
import type { Part } from "../sorted-set/bounds.ts";
import { orderedHalf, ScoredMembers } from "../sorted-set/scored-members.ts";
import { type Area, distanceWithin, scoresWithin } from "./area.ts";
import { placeOf } from "./geohash.ts";
import { Search, type SearchForm } from "./options.ts";
import { replyDistance, replyPlace } from "./text.ts";

/** Commands that find the places in an area. */
export const geoSearchCommands: EngineCommands = {
  geosearch: { run: (x) => search(x, "search"), room: "none", changes: "nothing" },
  geosearchstore: { run: (x) => search(x, "search"), room: "result", changes: "geosearchstore" },
  georadius: { run: (x) => search(x, "place"), room: "result", changes: "georadiusstore" },
  georadius_ro: { run: (x) => search(x, "place"), room: "none", changes: "nothing" },
  georadiusbymember: { run: (x) => search(x, "member"), room: "result", changes: "georadiusstore" },
  georadiusbymember_ro: { run: (x) => search(x, "member"), room: "none", changes: "nothing" },
};

const opened = new SortedSet();
const member = new Span();

function search(x: Execution, form: SearchForm): void {
  const { out, command } = x;
  const key = command.name === "geosearchstore" ? 2 : 1;
  if (!opened.open(x, key)) {
    wrongType(x);
    return;
  }
  if (opened.count === 0) out.misses++;
  else out.hits++;
  const asked = new Search(x, form, opened);
  if (!asked.read(form)) return;
  carryOut(new SearchTask(x, key, asked), (again) => search(again, form));
}

/** One search on its way through a sorted set. */
class SearchTask implements LongWork {
  x: Execution;
  readonly firstKey: number;
  readonly endOfKeys: number;
  /** Places that have to be compared with the area. */
  readonly elements: number;
  readonly isLong: boolean;
  readonly #asked: Search;
  readonly #zset = new SortedSet();
  readonly #parts: readonly Part[];
  readonly #found = new FoundPlaces();

  constructor(x: Execution, key: number, asked: Search) {
    this.x = x;
    this.firstKey = key;
    this.endOfKeys = key + 1;
    this.#asked = asked;
    this.reopen();
    this.#parts = this.#zset.count === 0 ? [] : partsWithin(this.#zset, asked.area);
    this.elements = this.#parts.reduce((sum, { from, to }) => sum + to - from, 0);
    this.isLong =
      needsSlices(this.elements, 0) ||
      this.#parts.some(({ from, to }) => isLongRange(this.#zset.elements, from, to - from));
  }

  reopen(): void {
    this.#zset.open(this.x, this.firstKey);
  }

  *steps(pace: Pace): Steps {
    const found = this.#found;
    const { direction, count, storeKey } = this.#asked;
    yield* this.#find(pace);
    const order = yield* found.byDistance(direction, pace);
    const chosen = order.subarray(0, Math.min(count, order.length));
    if (storeKey > 0) yield* this.#store(chosen, pace);
    else yield* this.#answer(chosen, pace);
  }

  /** Finds the places in the area, or as many as are wanted if any will do. */
  *#find(pace: Pace): Generator<"reading", void> {
    const { isAny, count } = this.#asked;
    const { area } = this.#asked;
    const found = this.#found;
    const wanted = isAny ? count : Number.POSITIVE_INFINITY;
    for (const { from, to } of this.#parts) {
      let rank = from;
      const compare = (place: Span, score: number): boolean => {
        rank++;
        const distance = distanceWithin(area, placeOf(score));
        if (distance >= 0) found.addPlace(place, score, distance);
        return (
          found.count < wanted && !pace.isDueAfter(stepsPerGeoMember + (distance >= 0 ? place.length : 0))
        );
      };
      while (!this.#zset.forEach(rank, to, false, compare)) {
        if (found.count >= wanted) return;
        yield "reading";
      }
    }
  }

  *#store(order: Uint32Array, pace: Pace): Steps {
    const { x } = this;
    const { storeKey, storesDistance, unit } = this.#asked;
    const found = this.#found;
    const stored = new ScoredMembers();
    yield* forEachBelow(order.length, pace, (i) => {
      const index = order[i]!;
      const score = storesDistance ? found.distances[index]! / unit : found.scores[index]!;
      stored.addScored(
        found.read(index, member),
        score,
        x.keyspace.hashElement(member.bytes, member.from, member.to),
      );
      return stepsToGather(member);
    });
    yield* storeSortedSet(x, storeKey, stored, pace);
    x.out.integer(stored.count);
  }

  *#answer(order: Uint32Array, pace: Pace): Steps {
    const { x } = this;
    const { out, command } = x;
    const { hasDistance, hasHash, hasPlace, unit } = this.#asked;
    const found = this.#found;
    const parts = 1 + Number(hasDistance) + Number(hasHash) + Number(hasPlace);
    if (found.bytes + order.length * bytesPerPlace > limits.listingBytesMax) {
      out.error(tooLong(command.name, "search a smaller area or with COUNT"));
      return;
    }
    out.array(order.length);
    yield* forEachBelow(order.length, pace, (i) => {
      const index = order[i]!;
      if (parts > 1) out.array(parts);
      replySpan(x, found.read(index, member));
      if (hasDistance) replyDistance(out, found.distances[index]! / unit);
      if (hasHash) out.integer(found.scores[index]!);
      if (hasPlace) replyPlace(out, placeOf(found.scores[index]!));
      return stepsPerElement + member.length + (parts - 1) * stepsPerGeoNumber;
    });
  }
}

/** The parts of a sorted set in which the places of an area can be. */
function partsWithin(zset: SortedSet, area: Area): Part[] {
  return scoresWithin(area).map(({ first, end }) => {
    return { from: zset.rankOfScore(first, false), to: zset.rankOfScore(end, false) };
  });
}

/** Places that were found, with the distance of each from the center in meters. */
class FoundPlaces extends ScoredMembers {
  distances = new Float64Array(64);

  addPlace(place: Span, score: number, distance: number): void {
    if (this.count === this.distances.length) {
      const grown = new Float64Array(this.count * 2);
      grown.set(this.distances);
      this.distances = grown;
    }
    this.distances[this.count] = distance;
    this.addScored(place, score);
  }

  /** The indexes of all places in the order that the client wants. Places at the same distance stay as they were found. */
  byDistance(direction: Search["direction"], pace: Pace): Generator<"replying", Uint32Array> {
    const halves = new Uint32Array(this.distances.buffer);
    const wordAt = (index: number, place: number): number =>
      place > 1 ? 0 : orderedHalf(halves[index * 2 + 1]!, halves[index * 2]!, place);
    const things = direction === 0 ? unordered : { leastWords: 2, wordAt };
    return sortByWords(this.count, things, pace, direction < 0);
  }
}

/** At least as many bytes as stand around a place in a reply, with all that can be asked for. */
const bytesPerPlace = 150;
