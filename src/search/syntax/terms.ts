import { SearchError } from "../errors.ts";
import type { Pattern, Query } from "../query.ts";
import type { TagField, TextField } from "../schema.ts";
import { foldCase } from "../text/case.ts";
import { asWord } from "../text/words.ts";
import type { QueryContext } from "./context.ts";
import { unescaped, wordEnd } from "./lexer.ts";
import { joined, none, vanished } from "./operators.ts";

/** A shorter prefix, suffix or infix matches nothing, as in Redis. */
export const affixBytesMin = 2;
const editsMax = 3;

/** Parses a word, a pattern with `*`, or a phrase. */
export function parseTerm(context: QueryContext, fields: readonly TextField[]): Query {
  const { lexer } = context;
  const query =
    lexer.is("term") && lexer.quote !== "" && lexer.match === "exact"
      ? phraseOf(context, fields)
      : wordOf(context, fields);
  lexer.next();
  return fields.length > 0 || query === vanished ? query : none;
}

function wordOf(context: QueryContext, fields: readonly TextField[]): Query {
  const { match, isParameter } = context.lexer;
  const word = readWord(context);
  if (match !== "exact")
    return word.length < affixBytesMin ? none : { kind: "word", fields, pattern: { match, text: word } };
  if (word === "") return isParameter ? emptyText(fields) : vanished;
  // The value of a parameter never removes its condition.
  if (context.stopWords.has(word)) return isParameter ? none : vanished;
  return context.options.isVerbatim ? exactWord(fields, word) : { kind: "stem", fields, word };
}

/** Returns the current term as one word of the index, even if it contains separators. */
function readWord(context: QueryContext): string {
  context.countCondition();
  return asWord(context.tokenValue());
}

function phraseOf(context: QueryContext, fields: readonly TextField[]): Query {
  const { lexer, stopWords } = context;
  const { text } = lexer;
  if (text === "") {
    context.countCondition();
    return emptyText(fields);
  }
  const words: string[] = [];
  for (let from = 0, to = 0; from < text.length; from = to + 1) {
    to = wordEnd(text, from);
    const word = asWord(text.slice(from, to));
    if (word === "") continue;
    context.countCondition();
    if (!stopWords.has(word)) words.push(word);
    // Dialect 1 rejects a stop word as one of the first two words, and redis-om explains that error.
    else if (context.options.dialect === 1 && words.length < 2)
      lexer.fail(lexer.textAt + from, text.slice(from, to));
  }
  // Single quotes around several words mean an intersection in dialect 1, so their meaning would be unclear.
  if (lexer.quote === "'" && words.length > 1) lexer.fail();
  if (words.length === 0) return none;
  return words.length === 1 ? exactWord(fields, words[0]!) : { kind: "phrase", fields, words };
}

function exactWord(fields: readonly TextField[], text: string): Query {
  return { kind: "word", fields, pattern: { match: "exact", text } };
}

function emptyText(fields: readonly TextField[]): Query {
  if (fields.length > 0 && !fields.some((field) => field.indexesEmpty)) throw emptyNotIndexed();
  return exactWord(fields, "");
}

function emptyNotIndexed(): SearchError {
  return new SearchError("A query for an empty string requires that the field is defined with INDEXEMPTY");
}

/** Parses a word with one `%` on each side for every edit that it allows. */
export function parseFuzzy(context: QueryContext, fields: readonly TextField[]): Query {
  const { lexer } = context;
  let edits = 0;
  while (edits < editsMax && lexer.accept("%")) edits++;
  if (lexer.is("term") && lexer.match !== "exact") lexer.fail();
  const text = readWord(context);
  lexer.next();
  for (let i = 0; i < edits; i++) lexer.expect("%");
  return fields.length > 0 && text !== ""
    ? { kind: "word", fields, pattern: { match: "fuzzy", text, edits } }
    : none;
}

/** Parses alternative tags in braces. */
export function parseTags(context: QueryContext, field: TagField | undefined): Query {
  const { lexer } = context;
  let query = vanished;
  do {
    lexer.nextTag();
    query = joined("or", query, tagOf(context, field));
    lexer.nextTag();
  } while (lexer.is("|"));
  // In dialect 1, Redis reports an operator within a tag at the end of the list.
  if (context.options.dialect === 1 && !lexer.is("}")) {
    while (!lexer.is("}") && !lexer.is("end")) lexer.next();
    lexer.fail();
  }
  lexer.expect("}");
  return field === undefined ? none : query;
}

function tagOf(context: QueryContext, field: TagField | undefined): Query {
  const { match, quote, isParameter } = context.lexer;
  context.countCondition();
  const value = context.tokenValue();
  if (field === undefined) return none;
  const tag = unescaped(value, quote === "" && !isParameter);
  const pattern: Pattern = { match, text: field.isCaseSensitive ? tag : foldCase(tag) };
  if (match !== "exact" && pattern.text.length < affixBytesMin) return none;
  if (tag === "" && !field.indexesEmpty) throw emptyNotIndexed();
  return { kind: "tag", field, pattern };
}
