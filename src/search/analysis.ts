import { limits } from "../base/limits.ts";
import type { Meter } from "../base/meter.ts";
import type { Document, Values } from "./document.ts";
import { OversizedError } from "./errors.ts";
import type { Field, Schema, TextField } from "./schema.ts";
import { foldCase } from "./text/case.ts";
import { tagPiecesOf, tagsOf } from "./text/tags.ts";
import { splitWords, wordPiecesOf } from "./text/words.ts";
import { type DocumentRules, readValues } from "./values.ts";
import { elementBytesOf } from "./vectors/elements.ts";

/** What an index stores of one document. The arrays are indexed by field ID. */
export interface Analysis {
  readonly values: readonly (Values | undefined)[];
  /** The words or tags of each indexed field, with repetitions. */
  readonly tokens: readonly Tokens[];
}

/** The analysis of a document that exceeds a limit. */
export const oversized: Analysis = { values: [], tokens: [] };

interface Tokens extends Iterable<string> {
  /** The number of tokens, which for a long text is an estimate. */
  readonly length: number;
}

/** Returns the values of all fields. Throws like `readValues`, also if they are too large together. */
export function readFields(
  { fields }: Schema,
  document: Document,
  meter: Meter,
  rules: DocumentRules = limits,
): (Values | undefined)[] {
  let bytes = 0;
  const stepsMax = meter.steps + rules.searchFieldWorkMax;
  return fields.map((field) => {
    const values = readValues(field, document, meter, rules);
    for (const text of values?.texts ?? none) bytes += text.length + 1;
    bytes +=
      (values?.numbers.length ?? 0) * (field.type === "VECTOR" ? elementBytesOf(field) : bytesPerNumber);
    if (meter.steps > stepsMax || bytes > rules.searchDocumentBytesMax)
      throw new OversizedError("The indexed fields are too large");
    return values;
  });
}

/** Splits a document into words and tags, within about `bytesMax` of memory. Throws SearchError if a value has the wrong type. */
export function analyze(schema: Schema, document: Document, meter: Meter, bytesMax: number): Analysis {
  let values: Analysis["values"];
  try {
    values = readFields(schema, document, meter, {
      searchDocumentBytesMax: Math.min(limits.searchDocumentBytesMax, Math.floor(bytesMax / 2)),
      searchValuesMax: Math.min(limits.searchValuesMax, Math.floor(bytesMax / heapPerValue)),
      searchFieldWorkMax: limits.searchFieldWorkMax,
    });
  } catch (error) {
    if (error instanceof OversizedError) return oversized;
    throw error;
  }
  const tokens = schema.fields.map((field) => {
    const texts = (field.isIndexed && values[field.id]?.texts) || none;
    return texts.length === 0 ? none : tokensOf(texts, field, schema);
  });
  return { values, tokens };
}

/** Returns the words or tags of the values of a field. Those of long texts are found only as far as the caller iterates. */
export function tokensOf(texts: readonly string[], field: Field, schema: Schema): Tokens {
  const bytes = texts.reduce((sum, text) => sum + text.length + 1, 0);
  if (bytes <= limits.searchPieceBytes)
    return texts.length === 1
      ? split(texts[0]!, field, schema)
      : texts.flatMap((text) => split(text, field, schema));
  const iterate = (): IteratorObject<string> =>
    texts
      .values()
      .flatMap((text) => (field.type === "TAG" ? tagPiecesOf(text, field) : wordPiecesOf(text)))
      .flatMap((piece) => split(piece, field, schema));
  return { length: Math.ceil(bytes / bytesPerToken), [Symbol.iterator]: iterate };
}

function split(text: string, field: Field, { stopWords }: Schema): string[] {
  if (field.type === "TAG") return tagsOf(text, field);
  return text === "" && field.indexesEmpty ? [""] : splitWords(text, stopWords);
}

/** How often a word counts in scores. Redis counts in integers, so every WEIGHT below 2 is the same. */
export function wordWeightOf({ weight }: TextField): number {
  return Math.max(1, Math.floor(weight));
}

/** The text by which a TEXT or TAG field sorts. */
export function sortTextOf({ isSortable, isUnnormalized }: Field, values: Values): string | undefined {
  const [text] = values.texts;
  return text !== undefined && isSortable && !isUnnormalized ? foldCase(text) : text;
}

/** The memory of a number in an index. */
const bytesPerNumber = 32;
/** The heap of one value of a JSON document while it is read. */
const heapPerValue = 64;
const bytesPerToken = 5;
const none: readonly string[] = [];
