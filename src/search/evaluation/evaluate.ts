import { sortTextOf } from "../analysis.ts";
import type { Hit, Results } from "../document.ts";
import type { Distance, Request, Sort } from "../query.ts";
import type { Schema } from "../schema.ts";
import { readValues } from "../values.ts";
import { type Condition, type Context, noMatch, stepsPerCandidate, stepsPerDocument } from "./condition.ts";
import { measuring, Planner } from "./plan.ts";
import { Ranking, type RankValue } from "./ranking.ts";

/** Finds, orders and pages the matches of a request. Throws what the context throws above its limits. */
export function evaluate(context: Context, schema: Schema, request: Request): Results {
  const { nearest, sort, offset, limit } = request;
  const condition = new Planner(context, schema).conditionOf(request.query);
  const ranking = new Ranking(context, limit === 0 ? 0 : offset + limit, sort?.isDescending === true);
  const sortValueOf = sort && limit > 0 ? sortValues(context, sort) : undefined;
  let total = 0;
  const add = (id: number, rawScore: number, distance?: RankValue): void => {
    const score = rawScore * schema.score || 0;
    total++;
    ranking.add(id, score, sortValueOf === undefined ? (distance ?? -score) : sortValueOf(id));
  };
  if (nearest === undefined) forEachMatch(context, condition, add);
  else {
    const distanceOf = measuring(context, nearest.distance);
    const neighbors = new Ranking(context, nearest.count, false);
    forEachMatch(context, condition, (id, score) => {
      const distance = distanceOf(id);
      if (distance !== undefined) neighbors.add(id, score, distance);
    });
    for (const { id, score, value } of neighbors.sorted()) add(id, score, value);
  }
  const measures = request.distances.map((distance) => [distance, measuring(context, distance)] as const);
  const hits = ranking
    .sorted()
    .slice(offset)
    .map(({ id, score }): Hit => {
      const key = context.index.keyOf(id);
      context.hold(hitBytes * (1 + measures.length) + key.length);
      return { key, score, distances: measures.length === 0 ? noDistances : distancesOf(id, measures) };
    });
  return { total, hits };
}

function forEachMatch(
  { index, meter }: Context,
  condition: Condition,
  visit: (id: number, score: number) => void,
): void {
  // Raising the limit in steps keeps an expensive estimate from running while another operand has fewer candidates.
  let limit = firstLimit;
  let candidates = condition.estimate(limit);
  for (; candidates > limit; candidates = condition.estimate(limit)) limit *= limitFactor;
  const test = (id: number): void => {
    meter.spend(stepsPerCandidate);
    const score = condition.score(id);
    if (score !== noMatch) visit(id, score);
  };
  meter.spend(candidates * stepsPerListedCandidate);
  if (candidates * idsPerSetEntry < index.idLimit) {
    const ids = new Set<number>();
    condition.forEachCandidate((id) => ids.add(id));
    for (const id of ids) test(id);
    return;
  }
  // The order of IDs is mostly that of the documents in memory, which avoids cache misses.
  const bits = new Int32Array((index.idLimit >>> 5) + 1);
  condition.forEachCandidate((id) => (bits[id >>> 5]! |= 1 << id));
  for (let word = 0; word < bits.length; word++)
    for (let rest = bits[word]!; rest !== 0; rest &= rest - 1)
      test(32 * word + 31 - Math.clz32(rest & -rest));
}

function sortValues(context: Context, { by }: Sort): (id: number) => RankValue {
  const { index, meter } = context;
  if ("vector" in by) return measuring(context, by);
  if (by.type === "GEO" || by.type === "VECTOR") return () => undefined;
  if (by.type === "NUMERIC" || by.isSortable)
    return (id) => {
      const stored = index.storedOf(id, by);
      if (stored === undefined) return undefined;
      if (by.type === "NUMERIC") return stored.view.getFloat64(stored.from, true);
      meter.spend(stepsPerCandidate + stored.to - stored.from);
      return stored.bytes.toString("latin1", stored.from, stored.to);
    };
  return (id) => {
    const values = readValues(by, index.open(index.keyOf(id)), meter);
    meter.spend(stepsPerDocument);
    return values && sortTextOf(by, values);
  };
}

function distancesOf(
  id: number,
  measures: readonly (readonly [Distance, (id: number) => number | undefined])[],
): Hit["distances"] {
  const distances = new Map<Distance, number>();
  for (const [distance, distanceOf] of measures) {
    const value = distanceOf(id);
    if (value !== undefined) distances.set(distance, value);
  }
  return distances;
}

const noDistances: Hit["distances"] = new Map();
const firstLimit = 64;
const limitFactor = 8;
/** Adding an ID to a set takes about as long as clearing the bits of this many. */
const idsPerSetEntry = 256;
const stepsPerListedCandidate = 15;
const hitBytes = 150;
