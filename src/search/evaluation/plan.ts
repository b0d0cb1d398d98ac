import { limits } from "../../base/limits.ts";
import type { Circle, Distance, Pattern, Query } from "../query.ts";
import type { Field, Schema, TagField, TextField } from "../schema.ts";
import { stemOf } from "../text/stem.ts";
import { splitWords, wordPiecesOf } from "../text/words.ts";
import { readValues } from "../values.ts";
import { distanceFrom } from "../vectors/distance.ts";
import { elementBytesOf } from "../vectors/elements.ts";
import { type Condition, noMatch } from "./condition.ts";
import { type Context, stepsPerDocument, stepsPerTest, stepsPerTextByte } from "./context.ts";
import { cellsCovering, isInCircle } from "./locations.ts";
import { allOf, anyOf, FullScan, Refined } from "./operators.ts";
import { RangeCondition } from "./ranges.ts";
import { spaceOf, spaces } from "./reader.ts";
import { type Formula, type TextWeights, unscored, weightsOf } from "./scores.ts";
import { PatternCondition, type Scope, TermCondition, TermListCondition } from "./terms.ts";

/** Turns the parts of one query into conditions on an index. */
export class Planner {
  readonly #context: Context;
  readonly #schema: Schema;
  /** Many words of a query usually share one list of fields. */
  readonly #weights = new Map<readonly TextField[], TextWeights>();
  readonly #formula: Formula;
  #textFields: readonly TextField[] | undefined;

  constructor(context: Context, schema: Schema, formula: Formula) {
    this.#formula = formula;
    this.#context = context;
    this.#schema = schema;
  }

  conditionOf(query: Query): Condition {
    const context = this.#context;
    switch (query.kind) {
      case "all":
        return new FullScan(context, (id) => this.#formula.ofTerm(id, 1, 1));
      case "none":
        return anyOf(context, []);
      case "and":
        return this.#intersection(query.operands);
      case "or":
        return this.#union(query.operands);
      case "not": {
        const operand = this.conditionOf(query.operand);
        return new FullScan(context, (id) => (operand.score(id) === noMatch ? 0 : noMatch), operand);
      }
      case "optional": {
        const operand = this.conditionOf(query.operand);
        return new FullScan(context, (id) => Math.max(operand.score(id), 0), operand);
      }
      case "weight":
        return query.operand.kind === "stem"
          ? this.#stem(query.operand.fields, query.operand.word, query.weight)
          : weighted(this.conditionOf(query.operand), query.weight);
      case "word":
        return this.#pattern(this.#textScope(query.fields, "words"), query.pattern);
      case "stem":
        return this.#stem(query.fields, query.word, 1);
      case "phrase":
        return this.#phrase(query.fields, query.words);
      case "tag":
        return this.#pattern(scopeOf(query.field, spaceOf(query.field), this.#formula), query.pattern);
      case "missing":
        return new TermCondition(
          context,
          scopeOf(query.field, spaces.missing, unscored),
          String(query.field.id),
        );
      case "range":
        return new RangeCondition(
          context,
          query.field,
          [[query.min, query.max]],
          this.#formula.ofNumber,
          (view, at) => {
            const number = view.getFloat64(at, true);
            return number >= query.min && number <= query.max;
          },
        );
      case "circle":
        return this.#circle(query);
      case "near": {
        const distanceOf = measuring(context, query.distance);
        return new FullScan(context, (id) => ((distanceOf(id) ?? Number.NaN) <= query.radius ? 0 : noMatch));
      }
    }
  }

  /** Negated operands become one negated union, so that a list of exclusions takes linear time too. */
  #intersection(operands: readonly Query[]): Condition {
    const conditions: Condition[] = [];
    const excluded: Query[] = [];
    for (const operand of operands) {
      if (operand.kind === "not") excluded.push(operand.operand);
      else conditions.push(this.conditionOf(operand));
    }
    if (excluded.length > 0)
      conditions.push(this.conditionOf({ kind: "not", operand: { kind: "or", operands: excluded } }));
    return allOf(this.#context, conditions);
  }

  /** The exact tags of one field become one condition, so that testing a document does not take longer with their number. */
  #union(operands: readonly Query[]): Condition {
    const conditions: Condition[] = [];
    const tags = new Map<TagField, string[]>();
    for (const operand of operands) {
      if (operand.kind !== "tag" || operand.pattern.match !== "exact")
        conditions.push(this.conditionOf(operand));
      else if (tags.has(operand.field)) tags.get(operand.field)!.push(operand.pattern.text);
      else tags.set(operand.field, [operand.pattern.text]);
    }
    for (const [field, texts] of tags)
      conditions.push(
        new TermListCondition(this.#context, scopeOf(field, spaceOf(field), this.#formula), texts),
      );
    return anyOf(this.#context, conditions);
  }

  #pattern(scope: Scope, pattern: Pattern): Condition {
    return pattern.match === "exact"
      ? new TermCondition(this.#context, scope, pattern.text)
      : new PatternCondition(this.#context, scope, pattern);
  }

  /** As in Redis, the weight of a single word does not apply to the terms of its stem. */
  #stem(fields: readonly TextField[], word: string, weight: number): Condition {
    const context = this.#context;
    const [words, stems] = [this.#textScope(fields, "words"), this.#textScope(fields, "stems")];
    const exact = new TermCondition(context, words, word);
    const terms: TermCondition[] = [];
    if (stems.weights.size > 0) {
      const stem = stemOf(word);
      terms.push(new TermCondition(context, stems, stem));
      if (stem !== word) terms.push(new TermCondition(context, { ...words, weights: stems.weights }, stem));
    }
    const found: Condition[] = terms.filter((term) => term.count > 0);
    return anyOf(context, exact.count > 0 ? [weighted(exact, weight), ...found] : found);
  }

  /** The index has no positions, so each document with all the words is read. */
  #phrase(fields: readonly TextField[], words: readonly string[]): Condition {
    const { index, meter } = this.#context;
    const scope = this.#textScope(fields, "words");
    const terms = words.map((word) => new TermCondition(this.#context, scope, word));
    const isIn = (all: readonly string[]): boolean => {
      for (let start = 0; start + words.length <= all.length; start++) {
        let equal = 0;
        while (equal < words.length && all[start + equal] === words[equal]) equal++;
        if (equal === words.length) return true;
        if (equal > 0) meter.spend(equal * stepsPerTest);
      }
      return false;
    };
    const hasPhrase = (text: string): boolean => {
      meter.spend(text.length * stepsPerTextByte);
      const { stopWords } = this.#schema;
      if (text.length <= limits.searchPieceBytes) return isIn(splitWords(text, stopWords));
      let all: string[] = [];
      return wordPiecesOf(text).some((piece) => {
        all = all.slice(-words.length).concat(splitWords(piece, stopWords));
        return isIn(all);
      });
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
    return new RangeCondition(
      this.#context,
      circle.field,
      cellsCovering(circle),
      this.#formula.ofNumber,
      (view, at) => {
        this.#context.meter.spend(stepsPerLocation);
        return isInCircle(circle, view.getFloat64(at, true), view.getFloat64(at + 8, true));
      },
    );
  }

  #textScope(fields: readonly TextField[], kind: keyof TextWeights): Scope {
    this.#textFields ??= this.#schema.fields.filter(
      (field): field is TextField => field.type === "TEXT" && field.isIndexed,
    );
    const weights = this.#weightsOf(fields)[kind];
    const counted =
      fields.length === this.#textFields.length ? weights : this.#weightsOf(this.#textFields)[kind];
    return { space: spaces[kind], weights, counted, formula: this.#formula };
  }

  #weightsOf(fields: readonly TextField[]): TextWeights {
    return this.#weights.getOrInsertComputed(fields, () => {
      this.#context.hold(fields.length * weightBytes);
      return weightsOf(fields);
    });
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

function weighted(condition: Condition, weight: number): Condition {
  return weight === 1 ? condition : new Refined(condition, (_, score) => score * weight || 0);
}

function scopeOf({ id }: Field, space: number, formula: Formula): Scope {
  return { space, weights: new Map<number, number>().set(id, 1), counted: undefined, formula };
}

const stepsPerLocation = 100;
const vectorBytesPerStep = 4;
const weightBytes = 80;
