import { isDeepStrictEqual } from "node:util";
import { KvorumError } from "../../base/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { SearchError } from "../../search/errors.ts";
import { parseSchema } from "../../search/syntax/schema.ts";
import { replyFieldsOf } from "../pages.ts";

/** The arguments of FT.CREATE after the index name, with one character per byte. */
export type Definition = readonly string[];

/** The options of FT.CREATE by their names in `index_definition`. */
const indexOptions: ReadonlyMap<string, string> = new Map([
  ["key_type", "ON"],
  ["filter", "FILTER"],
  ["default_language", "LANGUAGE"],
  ["language_field", "LANGUAGE_FIELD"],
  ["default_score", "SCORE"],
  ["score_field", "SCORE_FIELD"],
  ["payload_field", "PAYLOAD_FIELD"],
]);

/** The options of a field that have no value, in the order in which Redis accepts them. FT.INFO has another order. */
const flags: readonly string[] =
  "NOSTEM CASESENSITIVE WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING SORTABLE UNF NOINDEX".split(" ");

/** Converts a reply to FT.INFO, in RESP2 or RESP3. Throws KvorumError rather than omit an option. */
export function definitionOf(info: Reply): Definition {
  const { index_definition, index_options, stopwords_list, attributes } = replyFieldsOf(info);
  const words: string[] = [];
  for (const [name, value] of Object.entries(replyFieldsOf(listOf(index_definition)))) {
    if (name === "prefixes") words.push("PREFIX", ...counted(listOf(value).map(textOf)));
    else if (indexOptions.has(name)) words.push(indexOptions.get(name)!, textOf(value));
    else if (name !== "indexes_all") throw unknownProperty(name);
    else if (textOf(value) === "true") words.push("INDEXALL", "ENABLE");
  }
  // Redis sets MAXTEXTFIELDS by itself when an index needs it.
  words.push(
    ...listOf(index_options ?? [])
      .map(textOf)
      .filter((option) => option !== "MAXTEXTFIELDS"),
  );
  if (stopwords_list !== undefined) words.push("STOPWORDS", ...counted(listOf(stopwords_list).map(textOf)));
  return [...words, "SCHEMA", ...listOf(attributes).flatMap(fieldOf)];
}

function fieldOf(attribute: Reply): string[] {
  const properties = new Map<string, string>();
  const found: string[] = [];
  const items = listOf(attribute);
  for (let at = 0; at < items.length; at++) {
    const name = textOf(items[at]);
    if (flags.includes(name)) found.push(name);
    else if (name === "flags") found.push(...listOf(items[++at]).map(textOf));
    else properties.set(name, textOf(items[++at]));
  }
  const unknownFlag = found.find((flag) => !flags.includes(flag));
  if (unknownFlag !== undefined) throw unknownProperty(unknownFlag);
  const { identifier, attribute: name, type, ...options } = Object.fromEntries(properties);
  if (identifier === undefined || name === undefined || type === undefined) throw unknownFormat();
  return [
    ...[identifier, "AS", name, type],
    ...(type === "VECTOR" ? vectorOptionsOf(options) : Object.entries(options).flatMap(optionOf)),
    ...flags.filter((flag) => found.includes(flag)),
  ];
}

function optionOf([name, value]: readonly [string, string]): string[] {
  if (name === "coord_system") return [value];
  if (name !== "WEIGHT" && name !== "SEPARATOR") throw unknownProperty(name);
  // FT.CREATE rejects an empty separator, which is the default for JSON.
  return value === "" ? [] : [name, value];
}

function vectorOptionsOf({ algorithm, ...options }: Readonly<Record<string, string>>): string[] {
  if (algorithm === undefined) throw unknownFormat();
  const words = Object.entries(options)
    .filter(([, value]) => value !== "NO_COMPRESSION")
    .flatMap(([name, value]) => [vectorNames.get(name) ?? name.toUpperCase(), value]);
  return [algorithm, ...counted(words)];
}

const vectorNames: ReadonlyMap<string, string> = new Map([
  ["data_type", "TYPE"],
  ["reduced_dim", "REDUCE"],
]);

/**
 * Whether two definitions index the same values in the same way. The tuning of vector fields is ignored, because
 * servers report different parts of it.
 */
export function isSameDefinition(a: Definition, b: Definition): boolean {
  return isDeepStrictEqual(meaningOf(a), meaningOf(b));
}

function meaningOf(definition: Definition): unknown {
  try {
    const { score, fields, ...rest } = parseSchema(definition);
    // Redis stores the score with single precision.
    return { ...rest, score: Math.fround(score), fields: fields.map((field) => ({ ...field, tuning: [] })) };
  } catch (error) {
    if (error instanceof SearchError) return definition;
    throw error;
  }
}

function counted(words: readonly string[]): string[] {
  return [String(words.length), ...words];
}

/** Returns the elements of an array or set, or the alternating names and values of a map. */
export function listOf(reply: Reply | undefined): readonly Reply[] {
  if (reply instanceof Map) return [...reply].flat();
  if (reply instanceof Set || Array.isArray(reply)) return [...reply];
  throw unknownFormat();
}

/** Returns a string or number of a reply with one character per byte. */
export function textOf(reply: Reply | undefined): string {
  if (Buffer.isBuffer(reply)) return reply.toString("latin1");
  if (typeof reply === "number") return String(reply);
  if (typeof reply !== "string") throw unknownFormat();
  // The decoder has replaced the bytes of a simple string that are not UTF-8.
  if (reply.includes("\ufffd"))
    throw new KvorumError("ERR", "a search index has a name or prefix that is not UTF-8");
  return Buffer.from(reply).toString("latin1");
}

export function bytesOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}

function unknownProperty(name: string): KvorumError {
  return new KvorumError("ERR", `FT.INFO has the unknown property ${name}`);
}

function unknownFormat(): KvorumError {
  return new KvorumError("ERR", "the reply has an unknown format");
}
