import type { Pattern } from "../query.ts";
import { matcherOf } from "../text/patterns.ts";
import { type Condition, known, noMatch } from "./condition.ts";
import { type Context, type Steps, stepsPerTerm, stepsPerTest } from "./context.ts";
import { spaces, type Visit, type Weights } from "./reader.ts";

/** Where a condition looks for terms. */
export interface Scope {
  readonly space: number;
  readonly weights: Weights;
}

/** Matches the documents that have one term. */
export class TermCondition implements Condition {
  /** The number of documents that have the term in any field. */
  readonly count: number;
  readonly #context: Context;
  readonly #weights: Weights;
  readonly #term: number;
  readonly #rarity: number;

  constructor(context: Context, { space, weights }: Scope, text: string) {
    context.meter.spend(stepsPerTerm + text.length);
    this.#context = context;
    this.#weights = weights;
    this.#term = context.index.findTerm(space, text);
    this.count = this.#term === 0 ? 0 : context.index.countWith(this.#term);
    this.#rarity = rarityOf(context, space, this.count);
  }

  estimate(): Steps<number> {
    return known(this.count);
  }

  forEachCandidate(visit: Visit): Steps {
    return forEachWithAny(this.#context, this.count === 0 ? [] : [this.#term], visit);
  }

  score(id: number): number {
    return this.count === 0 ? noMatch : scoreOf(this.#context, id, this.#term, this.#weights, this.#rarity);
  }
}

/**
 * Matches the documents that have a term which any of several patterns selects. It tests a document by the document's own
 * terms, so the dictionary is searched only if this condition has to list the candidates.
 */
export class PatternCondition implements Condition {
  readonly #context: Context;
  readonly #scope: Scope;
  readonly #exact = new Set<number>();
  readonly #inexact: Inexact[] = [];
  /** The number of terms that listing the candidates visits. */
  #searchedTerms = 0;
  /** All selected terms, once the dictionary was searched. */
  #terms: Set<number> | undefined;
  /** The sum of the documents of the selected terms that are known. */
  #candidates = 0;

  constructor(context: Context, scope: Scope, patterns: readonly Pattern[]) {
    const { index, meter } = context;
    this.#context = context;
    this.#scope = scope;
    for (const pattern of patterns) {
      const { match, text } = pattern;
      meter.spend(stepsPerTerm + text.length);
      if (match === "exact") {
        this.#exact.add(index.findTerm(scope.space, text));
        continue;
      }
      const prefix = match === "prefix" ? text : "";
      this.#inexact.push({ prefix, matches: matcherOf(pattern) });
      this.#searchedTerms += index.countTerms(scope.space, prefix);
    }
    this.#exact.delete(0);
    for (const term of this.#exact) this.#candidates += index.countWith(term);
  }

  *estimate(limit: number): Steps<number> {
    if (this.#searchedTerms > limit * termsPerCandidate) return limit + 1;
    yield* this.#findTerms();
    return this.#candidates;
  }

  *forEachCandidate(visit: Visit): Steps {
    yield* forEachWithAny(this.#context, yield* this.#findTerms(), visit);
  }

  *prepare(tests: number): Steps {
    if (this.#searchedTerms <= tests * this.#inexact.length) yield* this.#findTerms();
  }

  score(id: number): number {
    const context = this.#context;
    const { index, meter } = context;
    const { space, weights } = this.#scope;
    const scores: number[] = [];
    const add = (term: number): void => {
      const score = scoreOf(context, id, term, weights, rarityOf(context, space, index.countWith(term)));
      meter.spend(stepsPerScore);
      if (score !== noMatch) scores.push(score);
    };
    const terms = this.#inexact.length === 0 ? this.#exact : this.#terms;
    const ownTerms = index.countTermsOf(id);
    meter.spend(Math.min(terms?.size ?? ownTerms, ownTerms) * stepsPerTest);
    if (terms !== undefined && terms.size < ownTerms) terms.forEach(add);
    else index.forEachTermOf(id, (term) => (terms?.has(term) ?? this.#selects(term)) && add(term));
    if (scores.length < 2) return scores[0] ?? noMatch;
    // A floating-point sum depends on its order, and that of the terms differs between members.
    return scores.sort((a, b) => a - b).reduce((sum, score) => sum + score);
  }

  #selects(term: number): boolean {
    const text = this.#context.index.textOf(term, this.#scope.space);
    if (text === undefined) return false;
    return this.#exact.has(term) || this.#inexact.some((pattern) => this.#matches(pattern, text));
  }

  #matches({ matches }: Inexact, text: string): boolean {
    this.#context.meter.spend(stepsPerTerm + stepsPerMatchedByte * text.length);
    return matches(text);
  }

  *#findTerms(): Steps<Set<number>> {
    if (this.#terms !== undefined) return this.#terms;
    const context = this.#context;
    const { index } = context;
    const terms = new Set(this.#exact);
    for (const pattern of this.#inexact) {
      const add = (term: number, text: string): void => {
        if (!this.#matches(pattern, text) || terms.has(term)) return;
        terms.add(term);
        this.#candidates += index.countWith(term);
        context.hold(setEntryBytes);
      };
      for (const _ of index.forEachTerm(this.#scope.space, pattern.prefix, add)) if (context.isDue()) yield;
    }
    this.#terms = terms;
    return terms;
  }
}

function* forEachWithAny(context: Context, terms: Iterable<number>, visit: Visit): Steps {
  const { index, meter } = context;
  for (const term of terms) {
    index.forEachWith(term, visit);
    meter.spend(stepsPerTerm + index.countWith(term) * stepsPerListedId);
    if (context.isDue()) yield;
  }
}

interface Inexact {
  readonly prefix: string;
  readonly matches: (text: string) => boolean;
}

/** The inverse document frequency of a term that `count` documents have. It is 0 for a tag, which does not score. */
function rarityOf({ index }: Context, space: number, count: number): number {
  if (space !== spaces.words && space !== spaces.stems) return 0;
  return Math.log(1 + (index.documentCount - count + 0.5) / (count + 0.5));
}

/** The BM25 score of a term in a document, or `noMatch`. */
function scoreOf({ index }: Context, id: number, term: number, weights: Weights, rarity: number): number {
  const frequency = index.frequencyOf(id, term, weights);
  if (frequency < 0) return noMatch;
  if (rarity === 0 || frequency === 0) return 0;
  const relativeLength = (index.lengthOf(id) * index.documentCount) / (index.totalLength || 1);
  return (rarity * frequency * (k1 + 1)) / (frequency + k1 * (1 - b + b * relativeLength));
}

/** The parameters of BM25: how soon repetitions stop counting, and how much the length of a document matters. */
const k1 = 1.2;
const b = 0.5;

/** Testing a candidate against a pattern takes about as long as searching this many terms of the dictionary. */
const termsPerCandidate = 4;
const stepsPerMatchedByte = 4;
const stepsPerScore = 150;
const stepsPerListedId = 15;
const setEntryBytes = 40;
