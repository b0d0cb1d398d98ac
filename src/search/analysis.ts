import { limits } from "../base/limits.ts";
import type { Meter } from "../base/meter.ts";
import type { Document, Values } from "./document.ts";
import { SearchError } from "./errors.ts";
import type { Field, Schema } from "./schema.ts";
import { foldCase } from "./text/case.ts";
import { tagsOf } from "./text/tags.ts";
import { splitWords } from "./text/words.ts";
import { readValues } from "./values.ts";
import { elementBytesOf } from "./vectors/elements.ts";

/** What an index stores of one document. The arrays are indexed by field ID. */
export interface Analysis {
  readonly values: readonly (Values | undefined)[];
  /** The words or tags of each indexed field, with repetitions. */
  readonly tokens: readonly (readonly string[])[];
  /** The number of words. */
  readonly length: number;
}

/** Returns the values of all fields. Throws SearchError if one has the wrong type, or if they are too large together. */
export function readFields({ fields }: Schema, document: Document, meter: Meter): (Values | undefined)[] {
  let bytes = 0;
  const stepsMax = meter.steps + limits.searchFieldWorkMax;
  return fields.map((field) => {
    const values = readValues(field, document, meter);
    if (meter.steps > stepsMax)
      throw new SearchError("Reading the indexed fields takes too long: split the document");
    if (values === undefined) return undefined;
    for (const text of values.texts) bytes += text.length + 1;
    bytes += values.numbers.length * (field.type === "VECTOR" ? elementBytesOf(field) : bytesPerNumber);
    if (bytes > limits.searchDocumentBytesMax)
      throw new SearchError(
        `The indexed fields exceed ${limits.searchDocumentBytesMax} bytes: split the document`,
      );
    return values;
  });
}

/** Splits a document into words and tags. Throws SearchError if it cannot be indexed. */
export function analyze(schema: Schema, document: Document, meter: Meter): Analysis {
  const values = readFields(schema, document, meter);
  let length = 0;
  let count = 0;
  const tokens = schema.fields.map((field) => {
    const texts = (field.isIndexed && values[field.id]?.texts) || none;
    if (texts.length === 0) return none;
    const found =
      texts.length === 1
        ? tokensOf(texts[0]!, field, schema)
        : texts.flatMap((text) => tokensOf(text, field, schema));
    if (field.type === "TEXT") for (const word of found) if (word !== "") length++;
    count += found.length;
    return found;
  });
  if (count > limits.searchTermsMax && hasTooManyTerms(tokens))
    throw new SearchError(
      `The document has more than ${limits.searchTermsMax} different words and tags: split it`,
    );
  return { values, tokens, length };
}

function tokensOf(text: string, field: Field, { stopWords }: Schema): string[] {
  if (field.type === "TAG") return tagsOf(text, field);
  return text === "" && field.indexesEmpty ? [""] : splitWords(text, stopWords);
}

function hasTooManyTerms(tokens: Analysis["tokens"]): boolean {
  let left = limits.searchTermsMax;
  for (const ofField of tokens) {
    const terms = new Set<string>();
    for (const token of ofField) if (terms.add(token).size > left) return true;
    left -= terms.size;
  }
  return false;
}

/** The text by which a TEXT or TAG field sorts. */
export function sortTextOf({ isSortable, isUnnormalized }: Field, values: Values): string | undefined {
  const [text] = values.texts;
  return text !== undefined && isSortable && !isUnnormalized ? foldCase(text) : text;
}

/** The memory of a number in an index. */
const bytesPerNumber = 32;
const none: readonly string[] = [];
