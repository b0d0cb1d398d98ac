import { tokensOf } from "../analysis.ts";
import type { Document } from "../document.ts";
import { type Context, stepsPerTest, stepsPerTextByte } from "../evaluation/context.ts";
import type { Query } from "../query.ts";
import type { Schema, TagField, TextField } from "../schema.ts";
import { matcherOf } from "../text/patterns.ts";
import { stemOf } from "../text/stem.ts";
import { readValues } from "../values.ts";
import type { RowWork } from "./rows.ts";

type TermField = TextField | TagField;

/** A word, tag or pattern of a query. `match` returns the term by which it selects a word or tag of a document. */
interface Selector {
  readonly fields: readonly TermField[];
  match(token: string, field: TermField): string | undefined;
}

/** Returns a function that lists the terms of a query that a document has, in the order of the query. */
export function matchingTerms(
  { meter }: Context,
  schema: Schema,
  query: Query,
  work: RowWork,
): (document: Document) => string[] {
  const selectors = selectorsOf(query);
  const read = (field: TermField, document: Document): Set<string> => {
    const texts = readValues(field, document, meter)?.texts ?? [];
    for (const text of texts) work.spend(text.length * stepsPerTextByte);
    return new Set(tokensOf(texts, field, schema));
  };
  return (document) => {
    const tokens = new Map<TermField, ReadonlySet<string>>();
    const terms = new Set<string | undefined>();
    for (const { fields, match } of selectors)
      for (const field of fields) {
        if (!tokens.has(field)) tokens.set(field, read(field, document));
        work.spend(stepsPerTest + tokens.get(field)!.size * stepsPerToken);
        for (const token of tokens.get(field)!) terms.add(match(token, field));
      }
    return [...terms].filter((term) => term !== undefined).slice(0, termsMax);
  };
}

function selectorsOf(query: Query): Selector[] {
  if ("operands" in query) return query.operands.flatMap(selectorsOf);
  if ("operand" in query) return query.kind === "not" ? [] : selectorsOf(query.operand);
  if ("pattern" in query) {
    const matches = matcherOf(query.pattern);
    const fields = query.kind === "tag" ? [query.field] : query.fields;
    return [{ fields, match: (token) => (matches(token) ? token : undefined) }];
  }
  if (query.kind === "phrase")
    return query.words.map((word) => ({
      fields: query.fields,
      match: (token) => (token === word ? word : undefined),
    }));
  if (query.kind !== "stem") return [];
  const { fields, word } = query;
  const stem = stemOf(word);
  const match: Selector["match"] = (token, field) => {
    if (token === word) return word;
    return token === stem || ((field as TextField).isStemmed && stemOf(token) === stem) ? stem : undefined;
  };
  return [{ fields, match }];
}

/** Redis returns no more terms than this. */
const termsMax = 100;
/** Steps (engine/costs.ts) to stem a word, or to match it with a pattern. */
const stepsPerToken = 200;
