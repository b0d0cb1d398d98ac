import type { Pattern } from "../query.ts";
import { matcherOf } from "../text/patterns.ts";
import { type Condition, known, noMatch } from "./condition.ts";
import { type Context, type Steps, stepsPerTerm, stepsPerTest } from "./context.ts";
import type { Visit, Weights } from "./reader.ts";
import { type Formula, unscored } from "./scores.ts";

/** Where a condition looks for terms. */
export interface Scope {
  readonly space: number;
  /** The queried fields. */
  readonly weights: Weights;
  /** The fields whose occurrences count once a queried field has the term. It is undefined if the term counts once. */
  readonly counted: Weights | undefined;
  readonly formula: Formula;
}

/** Matches the documents that have one term. */
export class TermCondition implements Condition {
  /** The number of documents that have the term in any field. */
  readonly count: number;
  readonly #context: Context;
  readonly #scope: Scope;
  readonly #term: number;
  readonly #rarity: number;

  constructor(context: Context, scope: Scope, text: string) {
    context.meter.spend(stepsPerTerm + text.length);
    this.#context = context;
    this.#scope = scope;
    this.#term = context.index.findTerm(scope.space, text);
    this.count = this.#term === 0 ? 0 : context.index.countWith(this.#term);
    this.#rarity = scope.formula.rarityOf(this.count);
  }

  estimate(): Steps<number> {
    return known(this.count);
  }

  forEachCandidate(visit: Visit): Steps {
    return forEachWithAny(this.#context, this.count === 0 ? [] : [this.#term], visit);
  }

  score(id: number): number {
    return this.count === 0 ? noMatch : scoreOf(this.#context, id, this.#term, this.#scope, this.#rarity);
  }
}

/**
 * Matches the documents that have a term which one pattern selects, or one of several exact terms. It tests a document by the document's own
 * terms, so the dictionary is searched only if this condition has to list the candidates.
 */
export class PatternCondition implements Condition {
  readonly #context: Context;
  readonly #scope: Scope;
  /** How often the query lists each exact term. */
  readonly #exact = new Map<number, number>();
  readonly #inexact: Inexact | undefined;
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
        const term = index.findTerm(scope.space, text);
        this.#exact.set(term, (this.#exact.get(term) ?? 0) + 1);
        continue;
      }
      const prefix = match === "prefix" ? text : "";
      this.#inexact = { prefix, matches: matcherOf(pattern) };
      this.#searchedTerms += index.countTerms(scope.space, prefix);
    }
    this.#exact.delete(0);
    for (const term of this.#exact.keys()) this.#candidates += index.countWith(term);
    if (this.#inexact === undefined) this.#terms = new Set(this.#exact.keys());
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
    if (this.#searchedTerms <= tests) yield* this.#findTerms();
  }

  score(id: number): number {
    const context = this.#context;
    const { index, meter } = context;
    const scope = this.#scope;
    const found: [term: number, score: number][] = [];
    const add = (term: number): void => {
      const score = scoreOf(context, id, term, scope, scope.formula.rarityOf(index.countWith(term)));
      meter.spend(stepsPerScore);
      if (score !== noMatch) found.push([term, score * (this.#exact.get(term) ?? 1)]);
    };
    const terms = this.#terms;
    const ownTerms = index.countTermsOf(id);
    meter.spend(Math.min(terms?.size ?? ownTerms, ownTerms) * stepsPerTest);
    if (terms !== undefined && terms.size < ownTerms) terms.forEach(add);
    else index.forEachTermOf(id, (term) => (terms?.has(term) ?? this.#selects(term)) && add(term));
    if (found.length < 2 || scope.formula === unscored) return found[0]?.[1] ?? noMatch;
    // A floating-point sum depends on its order, and that of the terms differs between members.
    if (this.#inexact === undefined)
      return found.sort((a, b) => a[1] - b[1]).reduce((sum, [, score]) => sum + score, 0);
    const texts = found.map(([term]) => index.textOf(term, scope.space)!);
    // As in Redis, a pattern scores only its first term.
    return found[texts.reduce((first, text, at) => (text < texts[first]! ? at : first), 0)]![1];
  }

  #selects(term: number): boolean {
    const text = this.#context.index.textOf(term, this.#scope.space);
    return text !== undefined && this.#matches(text);
  }

  #matches(text: string): boolean {
    this.#context.meter.spend(stepsPerTerm + stepsPerMatchedByte * text.length);
    return this.#inexact!.matches(text);
  }

  *#findTerms(): Steps<Set<number>> {
    if (this.#terms !== undefined) return this.#terms;
    const context = this.#context;
    const { index } = context;
    const terms = new Set<number>();
    const add = (term: number, text: string): void => {
      if (!this.#matches(text) || terms.has(term)) return;
      terms.add(term);
      this.#candidates += index.countWith(term);
      context.hold(setEntryBytes);
    };
    for (const _ of index.forEachTerm(this.#scope.space, this.#inexact!.prefix, add))
      if (context.isDue()) yield;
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

/** The score of a term in a document, or `noMatch`. */
function scoreOf({ index }: Context, id: number, term: number, scope: Scope, rarity: number): number {
  const { weights, counted, formula } = scope;
  const frequency = index.frequencyOf(id, term, weights);
  if (frequency < 0) return noMatch;
  if (rarity === 0) return 0;
  if (counted === undefined) return formula.ofTerm(id, 1, rarity);
  return formula.ofTerm(id, counted === weights ? frequency : index.frequencyOf(id, term, counted), rarity);
}

/** Testing a candidate against a pattern takes about as long as searching this many terms of the dictionary. */
const termsPerCandidate = 4;
const stepsPerMatchedByte = 4;
const stepsPerScore = 150;
const stepsPerListedId = 15;
const setEntryBytes = 40;
