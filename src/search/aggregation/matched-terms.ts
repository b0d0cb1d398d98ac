import type { Document } from "../document.ts";
import { type Context, stepsPerTest, stepsPerTextByte } from "../evaluation/context.ts";
import type { Query } from "../query.ts";
import type { Schema, TagField, TextField } from "../schema.ts";
import { matcherOf } from "../text/patterns.ts";
import { stemOf } from "../text/stem.ts";
import { tagsOf } from "../text/tags.ts";
import { splitWords } from "../text/words.ts";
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
  { stopWords }: Schema,
  query: Query,
  work: RowWork,
): (document: Document) => string[] {
  const selectors = selectorsOf(query);
  const tokensOf = (field: TermField, document: Document): string[] =>
    (readValues(field, document, meter)?.texts ?? []).flatMap((text) => {
      work.spend(text.length * stepsPerTextByte);
      return field.type === "TAG" ? tagsOf(text, field) : splitWords(text, stopWords);
    });
  return (document) => {
    const tokens = new Map<TermField, ReadonlySet<string>>();
    const terms = new Set<string | undefined>();
    for (const { fields, match } of selectors)
      for (const field of fields) {
        if (!tokens.has(field)) tokens.set(field, new Set(tokensOf(field, document)));
        work.spend(stepsPerTest + tokens.get(field)!.size * stepsPerToken);
        for (const token of tokens.get(field)!) terms.add(match(token, field));
      }
    return [...terms].filter((term) => term !== undefined);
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

/** Steps (engine/costs.ts) to stem a word, or to match it with a pattern. */
const stepsPerToken = 200;
