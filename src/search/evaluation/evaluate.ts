import { sortTextOf } from "../analysis.ts";
import type { Hit, Results } from "../document.ts";
import type { Distance, Request, Scorer, Sort } from "../query.ts";
import type { Schema } from "../schema.ts";
import { readValues } from "../values.ts";
import { forEachScore } from "./condition.ts";
import { type Context, type Steps, stepsPerCandidate, stepsPerDocument } from "./context.ts";
import { measuring, Planner } from "./plan.ts";
import { Ranking, type RankValue } from "./ranking.ts";
import { formulaOf, hasWords } from "./scores.ts";

/** Finds, orders and pages the matches of a request. Throws what the context throws above its limits. */
export function* evaluate(context: Context, schema: Schema, request: Request): Steps<Results> {
  const { query, nearest, sort, offset, limit } = request;
  // A query that only filters keeps the order of modification, unless it asks for scores.
  const isRanked = sort === undefined && nearest === undefined && hasWords(query);
  const scorer = limit > 0 && (isRanked || request.withScores) ? request.scorer : undefined;
  const ranking = new Ranking(context, offset + limit, sort?.isDescending === true);
  const sortValueOf = sort && sortValuesOf(context, sort.by);
  let total = 0;
  yield* forEachMatch(context, schema, { query, nearest, scorer }, (id, score, distance) => {
    total++;
    if (limit > 0) ranking.add(id, score, sortValueOf === undefined ? (distance ?? -score) : sortValueOf(id));
  });
  const measures = request.distances.map((distance) => [distance, measuring(context, distance)] as const);
  const hits: Hit[] = [];
  for (const { id, score } of (yield* ranking.sorted()).slice(offset)) {
    const key = context.index.keyOf(id);
    context.hold(hitBytes * (1 + measures.length) + key.length);
    context.meter.spend(stepsPerHit);
    hits.push({ id, key, score, distances: measures.length === 0 ? noDistances : distancesOf(id, measures) });
    if (context.isDue()) yield;
  }
  return { total, hits };
}

/** Visits the matches of a query in no particular order, or its nearest neighbors by distance. Without a scorer, all scores are 0. */
export function* forEachMatch(
  context: Context,
  schema: Schema,
  { query, nearest, scorer }: Pick<Request, "query" | "nearest"> & { readonly scorer: Scorer | undefined },
  visit: (id: number, score: number, distance: number | undefined) => void,
): Steps {
  // KNN without a filter has no score.
  const formula = formulaOf(
    context,
    schema,
    nearest !== undefined && query.kind === "all" ? undefined : scorer,
  );
  const condition = new Planner(context, schema, formula).conditionOf(query);
  if (nearest === undefined) {
    yield* forEachScore(context, condition, (id, score) =>
      visit(id, formula.ofDocument(id, score), undefined),
    );
    return;
  }
  const distanceOf = measuring(context, nearest.distance);
  const neighbors = new Ranking(context, nearest.count, false);
  yield* forEachScore(context, condition, (id, score) => {
    const distance = distanceOf(id);
    if (distance !== undefined) neighbors.add(id, score, distance);
  });
  for (const { id, score, value } of yield* neighbors.sorted()) {
    context.meter.spend(stepsPerCandidate);
    visit(id, formula.ofDocument(id, score), value as number);
    if (context.isDue()) yield;
  }
}

/** Returns a function that reads the value by which a document sorts. */
export function sortValuesOf(context: Context, by: Sort["by"]): (id: number) => RankValue {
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
    const values = readValues(by, index.open(id), meter);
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
const stepsPerHit = 300;
const hitBytes = 150;
