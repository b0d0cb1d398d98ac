import type { Circle, Distance, Pattern, Query } from "../query.ts";
import type { Field, Schema, TagField, TextField } from "../schema.ts";
import { stemOf } from "../text/stem.ts";
import { splitWords } from "../text/words.ts";
import { readValues } from "../values.ts";
import { distanceFrom } from "../vectors/distance.ts";
import { elementBytesOf } from "../vectors/elements.ts";
import { type Condition, noMatch } from "./condition.ts";
import { type Context, stepsPerDocument, stepsPerTest, stepsPerTextByte } from "./context.ts";
import { cellsCovering, isInCircle } from "./locations.ts";
import { allOf, anyOf, Refined, Scan } from "./operators.ts";
import { RangeCondition } from "./ranges.ts";
import { spaceOf, spaces, type Weights } from "./reader.ts";
import { PatternCondition, type Scope, TermCondition } from "./terms.ts";

/** Turns the parts of one query into conditions on an index. */
export class Planner {
  readonly #context: Context;
  readonly #schema: Schema;
  /** Many words of a query usually share one list of fields. */
  readonly #weights = new Map<readonly TextField[], readonly [all: Weights, stemmed: Weights]>();

  constructor(context: Context, schema: Schema) {
    this.#context = context;
    this.#schema = schema;
  }

  conditionOf(query: Query): Condition {
    const context = this.#context;
    switch (query.kind) {
      case "all":
        return new Scan(context, () => 0);
      case "none":
        return anyOf(context, []);
      case "and":
        return this.#intersection(query.operands);
      case "or":
        return this.#union(query.operands);
      case "not": {
        const operand = this.conditionOf(query.operand);
        return new Scan(context, (id) => (operand.score(id) === noMatch ? 0 : noMatch), operand);
      }
      case "optional": {
        const operand = this.conditionOf(query.operand);
        return new Scan(context, (id) => Math.max(operand.score(id), 0), operand);
      }
      case "weight":
        return new Refined(this.conditionOf(query.operand), (_, score) => score * query.weight || 0);
      case "word":
        return this.#terms(this.#wordScope(query.fields), [query.pattern]);
      case "stem":
        return this.#stem(query.fields, query.word);
      case "phrase":
        return this.#phrase(query.fields, query.words);
      case "tag":
        return this.#terms(scopeOf(query.field, spaceOf(query.field)), [query.pattern]);
      case "missing":
        return new TermCondition(context, scopeOf(query.field, spaces.missing), String(query.field.id));
      case "range":
        return new RangeCondition(context, query.field, [[query.min, query.max]], (view, at) => {
          const number = view.getFloat64(at, true);
          return number >= query.min && number <= query.max;
        });
      case "circle":
        return this.#circle(query);
      case "near": {
        const distanceOf = measuring(context, query.distance);
        return new Scan(context, (id) => ((distanceOf(id) ?? Number.NaN) <= query.radius ? 0 : noMatch));
      }
    }
  }

  /** Negated operands become one negated union, so that a list of exclusions takes linear time too. */
  #intersection(operands: readonly Query[]): Condition {
    const required: Query[] = operands.filter(({ kind }) => kind !== "not");
    const excluded = operands.flatMap((operand) => (operand.kind === "not" ? [operand.operand] : []));
    if (excluded.length > 0) required.push({ kind: "not", operand: { kind: "or", operands: excluded } });
    return allOf(
      this.#context,
      required.map((operand) => this.conditionOf(operand)),
    );
  }

  /** The tags of one field become one condition, so that testing a document does not take longer with their number. */
  #union(operands: readonly Query[]): Condition {
    const conditions: Condition[] = [];
    const tags = new Map<TagField, Pattern[]>();
    for (const operand of operands) {
      if (operand.kind !== "tag") conditions.push(this.conditionOf(operand));
      else if (tags.has(operand.field)) tags.get(operand.field)!.push(operand.pattern);
      else tags.set(operand.field, [operand.pattern]);
    }
    for (const [field, patterns] of tags)
      conditions.push(this.#terms(scopeOf(field, spaceOf(field)), patterns));
    return anyOf(this.#context, conditions);
  }

  #terms(scope: Scope, patterns: readonly Pattern[]): Condition {
    return patterns.length === 1 && patterns[0]!.match === "exact"
      ? new TermCondition(this.#context, scope, patterns[0]!.text)
      : new PatternCondition(this.#context, scope, patterns);
  }

  #stem(fields: readonly TextField[], word: string): Condition {
    const context = this.#context;
    const [, weights] = this.#weightsOf(fields);
    const terms = [new TermCondition(context, this.#wordScope(fields), word)];
    if (weights.size > 0) {
      const stem = stemOf(word);
      terms.push(new TermCondition(context, { space: spaces.stems, weights }, stem));
      if (stem !== word) terms.push(new TermCondition(context, { space: spaces.words, weights }, stem));
    }
    return anyOf(
      context,
      terms.filter((term) => term.count > 0),
    );
  }

  /** The index has no positions, so each document with all the words is read. */
  #phrase(fields: readonly TextField[], words: readonly string[]): Condition {
    const { index, meter } = this.#context;
    const scope = this.#wordScope(fields);
    const terms = words.map((word) => new TermCondition(this.#context, scope, word));
    const hasPhrase = (text: string): boolean => {
      meter.spend(text.length * stepsPerTextByte);
      const all = splitWords(text, this.#schema.stopWords);
      for (let start = 0; start + words.length <= all.length; start++) {
        let equal = 0;
        while (equal < words.length && all[start + equal] === words[equal]) equal++;
        if (equal === words.length) return true;
        if (equal > 0) meter.spend(equal * stepsPerTest);
      }
      return false;
    };
    return new Refined(allOf(this.#context, terms), (id, score) => {
      meter.spend(stepsPerDocument);
      const document = index.open(id);
      return fields.some((field) => readValues(field, document, meter)?.texts.some(hasPhrase))
        ? score
        : noMatch;
    });
  }

  #circle(circle: Circle): Condition {
    return new RangeCondition(this.#context, circle.field, cellsCovering(circle), (view, at) => {
      this.#context.meter.spend(stepsPerLocation);
      return isInCircle(circle, view.getFloat64(at, true), view.getFloat64(at + 8, true));
    });
  }

  #wordScope(fields: readonly TextField[]): Scope {
    return { space: spaces.words, weights: this.#weightsOf(fields)[0] };
  }

  #weightsOf(fields: readonly TextField[]): readonly [all: Weights, stemmed: Weights] {
    let weights = this.#weights.get(fields);
    if (weights === undefined) {
      this.#context.hold(fields.length * weightBytes);
      weights = [weightsOf(fields), weightsOf(fields.filter(({ isStemmed }) => isStemmed))];
      this.#weights.set(fields, weights);
    }
    return weights;
  }
}

/** Returns a function that computes a distance for a document, or undefined if that has no vector. */
export function measuring({ index, meter }: Context, distance: Distance): (id: number) => number | undefined {
  const { field } = distance;
  const distanceTo = distanceFrom(distance);
  return (id) => {
    const stored = index.storedOf(id, field);
    if (stored === undefined) return undefined;
    const { bytes, from, to } = stored;
    meter.spend(stepsPerTest + (to - from) / vectorBytesPerStep);
    let least = Number.POSITIVE_INFINITY;
    for (let at = from; at < to; at += elementBytesOf(field) * field.dimensions)
      least = Math.min(least, distanceTo(bytes, at));
    return least;
  };
}

function scopeOf({ id }: Field, space: number): Scope {
  return { space, weights: new Map<number, number>().set(id, 1) };
}

function weightsOf(fields: readonly TextField[]): Weights {
  const weights = new Map<number, number>();
  for (const { id, weight } of fields) weights.set(id, weight);
  return weights;
}

const stepsPerLocation = 100;
const vectorBytesPerStep = 4;
const weightBytes = 80;
