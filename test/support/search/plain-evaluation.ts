import type { Values } from "../../../src/search/document.ts";
import { SearchError } from "../../../src/search/errors.ts";
import type { Circle, Distance, Pattern, Query, Request, Scorer, Sort } from "../../../src/search/query.ts";
import type { Field, Schema, TagField, TextField } from "../../../src/search/schema.ts";
import { foldCase } from "../../../src/search/text/case.ts";
import { matcherOf } from "../../../src/search/text/patterns.ts";
import { stemOf } from "../../../src/search/text/stem.ts";
import { tagsOf } from "../../../src/search/text/tags.ts";
import { splitWords } from "../../../src/search/text/words.ts";
import { readValues } from "../../../src/search/values.ts";
import { distanceFrom, storedVectors } from "../../../src/search/vectors/distance.ts";
import type { Vectors } from "../../../src/search/vectors/elements.ts";
import type { StoredDocument } from "./documents.ts";

/** A document that a request selects. */
export interface Match {
  readonly stored: StoredDocument;
  readonly score: number;
  /** Equal for two matches whose scores are the same calculation, so that rounding cannot separate them. */
  readonly formula: string;
  readonly sortValue: number | string | undefined;
  readonly distances: ReadonlyMap<Distance, number>;
}

interface Row {
  readonly stored: StoredDocument;
  /** By field ID. */
  readonly values: readonly (Values | undefined)[];
  /** The words of each value, by field ID. Empty unless the field is an indexed text field. */
  readonly words: readonly (readonly (readonly string[])[])[];
}

/** A word or a stem, and the queried fields in which it counts. */
interface Term {
  readonly text: string;
  readonly isStem: boolean;
  readonly fields: readonly TextField[];
}

/** The part of a score that one term adds. */
type Addend = readonly [term: string, score: number];

const earthRadiusMeters = 6_372_797.560856;
/** The relative difference that rounding can cause between two calculations of a score. */
const scoreTolerance = 1e-12;

/** Evaluates requests as src/search/README.md defines them, by looking at every document. It uses no index. */
export class PlainEvaluation {
  /** The number of documents that have a field of the wrong type. */
  readonly failures: number;
  readonly #schema: Schema;
  readonly #textFields: readonly TextField[];
  readonly #rows: readonly Row[];
  readonly #averageLength: number;
  /** The scorer of the request that is being evaluated. */
  #scorer: Scorer = "BM25STD";
  readonly #documentCounts: Map<string, number> = new Map();

  constructor(schema: Schema, documents: readonly StoredDocument[]) {
    this.#schema = schema;
    this.#textFields = schema.fields.filter((field) => field.type === "TEXT");
    this.#rows = documents.flatMap((stored) => rowOf(schema, stored) ?? []);
    this.failures = documents.length - this.#rows.length;
    this.#averageLength = sum(this.#rows.map((row) => this.#lengthOf(row))) / this.#rows.length;
  }

  /** The number of documents without those that have failed. */
  get documents(): number {
    return this.#rows.length;
  }

  /** Returns all matches of a request in order, whatever its LIMIT. */
  matches(request: Request): Match[] {
    const { query, nearest, distances } = request;
    const sort = sortOf(request);
    const isScored = nearest === undefined ? request.withScores || hasWords(query) : query.kind !== "all";
    this.#scorer = request.scorer;
    let found = this.#rows.flatMap((row) => {
      const addends = this.#evaluate(query, row);
      return addends === undefined ? [] : [{ row, addends }];
    });
    if (nearest !== undefined) {
      const distance = ({ row }: { readonly row: Row }) => distanceOf(nearest.distance, row);
      found = found
        .filter((each) => distance(each) !== undefined)
        .sort((a, b) => compare(distance(a)!, distance(b)!) || compareTied(a.row.stored, b.row.stored))
        .slice(0, nearest.count);
    }
    const matches = found.map(({ row, addends }): Match => {
      const known = distances.map((each) => [each, distanceOf(each, row)] as const);
      const divisor = request.scorer === "TFIDF" ? this.#highestFrequency(row) : 1;
      const factor = isScored && divisor > 0 ? this.#schema.score / divisor : 0;
      return {
        stored: row.stored,
        score: sum(addends.map(([, score]) => score)) * factor,
        formula: factor === 0 ? "" : formulaOf(addends, divisor),
        sortValue: sort && sortValueOf(sort, row),
        distances: new Map(known.filter((entry): entry is [Distance, number] => entry[1] !== undefined)),
      };
    });
    return matches.sort((a, b) => compareMatches(request, a, b) || compareTied(a.stored, b.stored));
  }

  /** Returns the parts of the score, or undefined if the document does not match. */
  #evaluate(query: Query, row: Row): Addend[] | undefined {
    switch (query.kind) {
      case "and":
      case "or": {
        const matched = query.operands.map((operand) => this.#evaluate(operand, row)).filter((it) => it);
        const needed = query.kind === "and" ? query.operands.length : 1;
        return matched.length >= needed ? (matched as Addend[][]).flat() : undefined;
      }
      case "not":
        return this.#evaluate(query.operand, row) === undefined ? [] : undefined;
      case "optional":
        return this.#evaluate(query.operand, row) ?? [];
      case "weight":
        return this.#evaluate(query.operand, row)?.map(([term, score]) => {
          const isExempt = query.operand.kind === "stem" && term !== `word ${query.operand.word}`;
          return [term, isExempt ? score : score * query.weight];
        });
      case "word": {
        const words = query.fields.flatMap(({ id }) => row.words[id]!.flat()).filter(selects(query.pattern));
        return this.#score(row, termsOf(words.sort().slice(0, 1), query.fields));
      }
      case "stem": {
        const { word, fields } = query;
        const stem = stemOf(word);
        const stemmed = fields.filter(({ isStemmed }) => isStemmed);
        return this.#score(row, [
          ...termsOf([word], fields),
          { text: stem, isStem: true, fields: stemmed },
          ...termsOf(stem === word ? [] : [stem], stemmed),
        ]);
      }
      case "phrase": {
        const isIn = (words: readonly string[]): boolean =>
          words.some((_, start) => query.words.every((word, at) => words[start + at] === word));
        if (!query.fields.some(({ id }) => row.words[id]!.some(isIn))) return undefined;
        return this.#score(
          row,
          query.words.flatMap((word) => termsOf([word], query.fields)),
        );
      }
      case "tag": {
        const { field, pattern } = query;
        const [tag] = tagsIn(row, field).filter(selects(pattern)).sort();
        if (tag === undefined) return undefined;
        const name = `tag ${field.id} ${tag}`;
        return [
          [
            name,
            this.#termScore(
              row,
              1,
              this.#rarity(name, (other) => tagsIn(other, field).includes(tag)),
            ),
          ],
        ];
      }
      case "all":
        return [["*", this.#termScore(row, 1, 1)]];
      default: {
        const isCounted = this.#scorer === "TFIDF" && (query.kind === "range" || query.kind === "circle");
        return passes(query, row) ? [[query.kind, Number(isCounted)]] : undefined;
      }
    }
  }

  /** Returns the scores of those terms that occur in the document, or undefined if none does. */
  #score(row: Row, terms: readonly Term[]): Addend[] | undefined {
    const present = terms.filter((term) => term.fields.some((field) => countIn(row, field, term) > 0));
    if (present.length === 0) return undefined;
    return present.map((term) => {
      const name = `${term.isStem ? "stem" : "word"} ${term.text}`;
      const rarity = this.#rarity(name, (other) => this.#frequency(other, term) > 0);
      return [name, this.#termScore(row, this.#frequency(row, term), rarity)];
    });
  }

  #termScore(row: Row, f: number, rarity: number): number {
    if (this.#scorer === "TFIDF") return f * rarity;
    const relativeLength = this.#averageLength === 0 ? 1 : this.#lengthOf(row) / this.#averageLength;
    return (rarity * f * 2.2) / (f + 1.2 * (0.25 + 0.75 * relativeLength));
  }

  #rarity(name: string, hasTerm: (row: Row) => boolean): number {
    const n = this.#documentCounts.getOrInsertComputed(name, () => this.#rows.filter(hasTerm).length);
    if (this.#scorer === "TFIDF") return Math.floor(Math.log2(1 + this.documents / n));
    return Math.log(1 + (this.documents - n + 0.5) / (n + 0.5));
  }

  #frequency(row: Row, term: Term): number {
    const share = term.isStem ? 0.2 : 1;
    return sum(
      this.#textFields.map((field) => wholeWeight(field.weight * share) * countIn(row, field, term)),
    );
  }

  #highestFrequency(row: Row): number {
    const terms = row.words.flat(2).flatMap((word) => [
      { text: word, isStem: false, fields: [] },
      { text: stemOf(word), isStem: true, fields: [] },
    ]);
    return Math.max(0, ...terms.map((term) => this.#frequency(row, term)));
  }

  #lengthOf({ words }: Row): number {
    return sum(this.#textFields.map(({ id, weight }) => wholeWeight(weight) * words[id]!.flat().length));
  }
}

function wholeWeight(weight: number): number {
  return Math.max(1, Math.floor(weight));
}

function hasWords(query: Query): boolean {
  if (query.kind === "and" || query.kind === "or") return query.operands.some(hasWords);
  if (query.kind === "optional" || query.kind === "weight") return hasWords(query.operand);
  return ["word", "stem", "phrase"].includes(query.kind);
}

function tagsIn(row: Row, field: TagField): string[] {
  return (row.values[field.id]?.texts ?? []).flatMap((text) => tagsOf(text, field));
}

/**
 * Compares two matches by their order in the result. Returns 0 only for different calculations whose scores are too
 * close to decide.
 */
export function compareMatches(request: Request, a: Match, b: Match): number {
  const sort = sortOf(request);
  const tied = compareTied(a.stored, b.stored);
  if (sort === undefined) {
    if (!isSameScore(a.score, b.score)) return compare(b.score, a.score);
    return a.formula === b.formula ? tied : 0;
  }
  const direction = sort.isDescending ? -1 : 1;
  if (a.sortValue !== undefined && b.sortValue !== undefined)
    return direction * (compare(a.sortValue, b.sortValue) || tied);
  return Number(a.sortValue === undefined) - Number(b.sortValue === undefined) || direction * tied;
}

/** Returns undefined for the order by score. */
function sortOf({ sort, nearest }: Request): Sort | undefined {
  return sort ?? (nearest && { by: nearest.distance, isDescending: false });
}

export function isSameScore(a: number, b: number): boolean {
  return Math.abs(a - b) <= scoreTolerance * Math.abs(b);
}

function compareTied(a: StoredDocument, b: StoredDocument): number {
  return compare(a.revision, b.revision) || compare(a.key, b.key);
}

function compare<Value extends number | string>(a: Value, b: Value): number {
  return a < b ? -1 : Number(a > b);
}

/** The sum of two numbers does not depend on their order, so the terms matter only for longer sums. */
function formulaOf(addends: readonly Addend[], divisor: number): string {
  const effective = addends.filter(([, score]) => score !== 0);
  return `${effective.length <= 2 ? effective.map(([, score]) => score).sort() : effective.sort()} / ${divisor}`;
}

/** Returns undefined if a field has the wrong type. */
function rowOf({ fields, stopWords }: Schema, stored: StoredDocument): Row | undefined {
  let values: (Values | undefined)[];
  try {
    values = fields.map((field) => structuredClone(readValues(field, stored.document)));
  } catch (error) {
    if (error instanceof SearchError) return undefined;
    throw error;
  }
  const words = fields.map(({ id, type, isIndexed, indexesEmpty }) =>
    (type === "TEXT" && isIndexed ? (values[id]?.texts ?? []) : []).map((text) =>
      text === "" && indexesEmpty ? [""] : splitWords(text, stopWords),
    ),
  );
  return { stored, values, words };
}

function termsOf(words: readonly string[], fields: readonly TextField[]): Term[] {
  return [...new Set(words)].map((text) => ({ text, isStem: false, fields }));
}

function countIn(row: Row, field: TextField, { text, isStem }: Term): number {
  if (isStem && !field.isStemmed) return 0;
  const words = row.words[field.id]!.flat();
  return words.filter((word) => (isStem ? word !== text && stemOf(word) === text : word === text)).length;
}

function selects(pattern: Pattern): (text: string) => boolean {
  const isMatch = matcherOf(pattern);
  return (text) => (text === "" ? pattern.match === "exact" && pattern.text === "" : isMatch(text));
}

/** Evaluates a condition that selects no term. */
function passes(query: Query, row: Row): boolean {
  const numbersOf = ({ id }: Field): number[] => [...(row.values[id]?.numbers ?? [])];
  switch (query.kind) {
    case "range":
      return numbersOf(query.field).some((number) => number >= query.min && number <= query.max);
    case "circle":
      return numbersOf(query.field).some(
        (longitude, at, all) => at % 2 === 0 && metersFrom(query, longitude, all[at + 1]!) <= query.meters,
      );
    case "missing":
      return row.values[query.field.id] === undefined;
    case "near":
      return (distanceOf(query.distance, row) ?? Number.NaN) <= query.radius;
    default:
      return false;
  }
}

function metersFrom(center: Circle, longitude: number, latitude: number): number {
  const radians = Math.PI / 180;
  const haversine = (degrees: number): number => Math.sin((degrees * radians) / 2) ** 2;
  const parallels = Math.cos(center.latitude * radians) * Math.cos(latitude * radians);
  const angle = haversine(latitude - center.latitude) + parallels * haversine(longitude - center.longitude);
  return 2 * earthRadiusMeters * Math.asin(Math.min(1, Math.sqrt(angle)));
}

function distanceOf(distance: Distance, row: Row): number | undefined {
  const { field } = distance;
  const numbers = row.values[field.id]?.numbers as Vectors | undefined;
  if (!numbers?.length) return undefined;
  const bytes = Buffer.from(storedVectors(field, numbers).slice().buffer);
  const measure = distanceFrom(distance);
  const count = numbers.length / field.dimensions;
  return Math.min(
    ...Array.from({ length: count }, (_, at) =>
      measure(bytes, numbers.BYTES_PER_ELEMENT * field.dimensions * at),
    ),
  );
}

function sortValueOf({ by }: Sort, row: Row): number | string | undefined {
  if ("vector" in by) return distanceOf(by, row);
  const values = row.values[by.id];
  if (by.type === "NUMERIC") return values?.numbers[0];
  const text = values?.texts[0];
  return text !== undefined && by.isSortable && !by.isUnnormalized ? foldCase(text) : text;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
