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

/** Matches the documents that have one of several terms. The score is the sum for those terms. */
export class TermListCondition implements Condition {
  readonly #context: Context;
  readonly #scope: Scope;
  /** How often the query lists each term. */
  readonly #terms = new Map<number, number>();
  readonly #candidates: number = 0;

  constructor(context: Context, scope: Scope, texts: readonly string[]) {
    const { index, meter } = context;
    this.#context = context;
    this.#scope = scope;
    for (const text of texts) {
      meter.spend(stepsPerTerm + text.length);
      const term = index.findTerm(scope.space, text);
      if (term !== 0) this.#terms.set(term, (this.#terms.get(term) ?? 0) + 1);
    }
    for (const term of this.#terms.keys()) this.#candidates += index.countWith(term);
  }

  estimate(): Steps<number> {
    return known(this.#candidates);
  }

  forEachCandidate(visit: Visit): Steps {
    return forEachWithAny(this.#context, this.#terms.keys(), visit);
  }

  score(id: number): number {
    const scores: number[] = [];
    forEachShared(this.#context, id, this.#terms, (term, repeats) => {
      const score = scoreOfAny(this.#context, id, term, this.#scope);
      if (score !== noMatch) scores.push(score * repeats);
    });
    if (scores.length < 2) return scores[0] ?? noMatch;
    // A floating-point sum depends on its order, and that of the terms differs between members.
    return scores.sort((a, b) => a - b).reduce((sum, score) => sum + score);
  }
}

/**
 * Matches the documents that have a term which a pattern selects. As in Redis, only the first such term scores. It can test
 * a document by the document's own terms, so the dictionary is searched only where that is less work.
 */
export class PatternCondition implements Condition {
  readonly #context: Context;
  readonly #scope: Scope;
  readonly #prefix: string;
  readonly #matcher: (text: string) => boolean;
  /** The number of terms that a search of the dictionary visits. */
  readonly #searchedTerms: number;
  /** The texts of all selected terms, once the dictionary was searched. */
  #terms: Map<number, string> | undefined;
  /** The sum of the documents of those terms. */
  #candidates = 0;

  constructor(context: Context, scope: Scope, pattern: Pattern) {
    context.meter.spend(stepsPerTerm + pattern.text.length);
    this.#context = context;
    this.#scope = scope;
    this.#prefix = pattern.match === "prefix" ? pattern.text : "";
    this.#matcher = matcherOf(pattern);
    this.#searchedTerms = context.index.countTerms(scope.space, this.#prefix);
  }

  *estimate(limit: number): Steps<number> {
    if (this.#searchedTerms > limit * termsPerCandidate) return limit + 1;
    yield* this.#findTerms();
    return this.#candidates;
  }

  *forEachCandidate(visit: Visit): Steps {
    yield* forEachWithAny(this.#context, (yield* this.#findTerms()).keys(), visit);
  }

  *prepare(tests: number): Steps {
    if (this.#searchedTerms <= tests) yield* this.#findTerms();
  }

  score(id: number): number {
    const context = this.#context;
    const scope = this.#scope;
    let first: string | undefined;
    let firstScore = noMatch;
    const offer = (term: number, text: string): void => {
      if (first !== undefined && (scope.formula === unscored || first < text)) return;
      const score = scoreOfAny(context, id, term, scope);
      if (score === noMatch) return;
      first = text;
      firstScore = score;
    };
    if (this.#terms !== undefined) forEachShared(context, id, this.#terms, offer);
    else
      context.index.forEachTermOf(id, (term) => {
        context.meter.spend(stepsPerTest);
        const text = context.index.textOf(term, scope.space);
        if (text !== undefined && this.#matches(text)) offer(term, text);
      });
    return firstScore;
  }

  #matches(text: string): boolean {
    this.#context.meter.spend(stepsPerTerm + stepsPerMatchedByte * text.length);
    return this.#matcher(text);
  }

  *#findTerms(): Steps<Map<number, string>> {
    if (this.#terms !== undefined) return this.#terms;
    const { index, hold, isDue } = this.#context;
    const terms = new Map<number, string>();
    const add = (term: number, text: string): void => {
      if (!this.#matches(text)) return;
      terms.set(term, text);
      this.#candidates += index.countWith(term);
      hold(termBytes + text.length);
    };
    for (const _ of index.forEachTerm(this.#scope.space, this.#prefix, add)) if (isDue()) yield;
    this.#terms = terms;
    return terms;
  }
}

/** Visits those of `terms` that a document has, and possibly the others. It goes through the shorter of the two lists. */
function forEachShared<Value>(
  { index, meter }: Context,
  id: number,
  terms: ReadonlyMap<number, Value>,
  visit: (term: number, value: Value) => void,
): void {
  const ownTerms = index.countTermsOf(id);
  meter.spend(Math.min(terms.size, ownTerms) * stepsPerTest);
  if (terms.size < ownTerms) for (const [term, value] of terms) visit(term, value);
  else
    index.forEachTermOf(id, (term) => {
      const value = terms.get(term);
      if (value !== undefined) visit(term, value);
    });
}

function* forEachWithAny(context: Context, terms: Iterable<number>, visit: Visit): Steps {
  const { index, meter } = context;
  for (const term of terms) {
    index.forEachWith(term, visit);
    meter.spend(stepsPerTerm + index.countWith(term) * stepsPerListedId);
    if (context.isDue()) yield;
  }
}

/** Like `scoreOf`, for a term whose rarity is not known yet. */
function scoreOfAny(context: Context, id: number, term: number, scope: Scope): number {
  context.meter.spend(stepsPerScore);
  return scoreOf(context, id, term, scope, scope.formula.rarityOf(context.index.countWith(term)));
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
/** The heap of a selected term, apart from its text. */
const termBytes = 60;
