import { isDeepStrictEqual } from "node:util";
import { KvorumError } from "../../base/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { SearchError } from "../../search/errors.ts";
import { parseSchema } from "../../search/syntax/schema.ts";
import { defaultStopWords } from "../../search/text/words.ts";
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

/** The properties of Valkey's indexes that change how text is analyzed: their usual values, and the options for others. */
const textOptions: readonly (readonly [name: string, usual: string, option: string])[] = [
  ["language", "english", "LANGUAGE"],
  ["punctuation", ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?", "PUNCTUATION"],
  ["min_stem_size", "4", "MINSTEMSIZE"],
];

/** The properties of a field that change no result: statistics, and tuning that FT.CREATE does not take. */
const ignoredProperties: readonly string[] = ["size", "user_indexed_memory", "capacity", "alpha"];

/** Converts the reply of Redis, Valkey or kvorum to FT.INFO, in RESP2 or RESP3. Throws KvorumError rather than omit an option. */
export function definitionOf(reply: Reply): Definition {
  const info = replyFieldsOf(reply);
  const definition = replyFieldsOf(listOf(info.index_definition));
  const words = Object.entries(definition).flatMap(([name, value]) => indexOptionOf(name, value));
  // Redis omits a score of 0. Valkey always reports the score, and has no garbage collector.
  if (definition.default_score === undefined && info.gc_stats !== undefined) words.push("SCORE", "0");
  // Redis sets MAXTEXTFIELDS by itself when an index needs it.
  words.push(
    ...listOf(info.index_options ?? [])
      .map(textOf)
      .filter((option) => option !== "MAXTEXTFIELDS"),
  );
  for (const [name, usual, option] of textOptions)
    if (textOf(info[name] ?? usual) !== usual) words.push(option, textOf(info[name]));
  if (textOf(info.with_offsets ?? 1) === "0") words.push("NOOFFSETS");
  const stopWords = listOf(info.stopwords_list ?? info.stop_words ?? [...defaultStopWords]).map(textOf);
  if (!isDeepStrictEqual(new Set(stopWords), defaultStopWords))
    words.push("STOPWORDS", ...counted(stopWords));
  const fields = listOf(info.attributes).map(fieldOf);
  // After a TEXT field, FT.CREATE would read a field named `weight` as an option, so that one comes first.
  const at = fields.findIndex(
    ([identifier], i) => /^weight$/i.test(identifier!) && fields[i - 1]?.[3] === "TEXT",
  );
  if (at > 0) fields.unshift(...fields.splice(at, 1));
  return [...words, "SCHEMA", ...fields.flat()];
}

function indexOptionOf(name: string, value: Reply | undefined): string[] {
  if (name === "prefixes") return ["PREFIX", ...counted(listOf(value).map(textOf))];
  if (name === "indexes_all") return textOf(value) === "true" ? ["INDEXALL", "ENABLE"] : [];
  if (!indexOptions.has(name)) throw unknownProperty(name);
  // Valkey reports an empty name if there is no score field.
  return textOf(value) === "" ? [] : [indexOptions.get(name)!, textOf(value)];
}

function fieldOf(attribute: Reply): string[] {
  const properties = new Map<string, string>();
  const found: string[] = [];
  const items = [...listOf(attribute)];
  while (items.length > 0) {
    const text = textOf(items.shift());
    const name = valkeyNames.get(text) ?? text;
    if (flags.includes(name)) {
      // Since Valkey's module 1.1, a flag has the value 0 or 1.
      const value = /^[01]$/.test(String(items[0])) ? String(items.shift()) : "1";
      if (value === "1") found.push(name);
    } else if (name === "flags") found.push(...listOf(items.shift()).map(textOf));
    // Valkey nests the options of a vector field and of its algorithm.
    else if ((name === "index" || name === "algorithm") && isList(items[0]))
      items.unshift(...listOf(items.shift()));
    else if (ignoredProperties.includes(name)) items.shift();
    else if (items.length === 0) throw unknownProperty(name);
    else properties.set(name, textOf(items.shift()));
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

/** The names that Redis uses for the properties of Valkey's fields. */
const valkeyNames: ReadonlyMap<string, string> = new Map([
  ["NO_STEM", "NOSTEM"],
  ["WITH_SUFFIX_TRIE", "WITHSUFFIXTRIE"],
  ["dimensions", "dim"],
  ["name", "algorithm"],
]);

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
 * Whether two definitions index the same values in the same way. The tuning of vector fields and the order of fields are
 * ignored, because servers report them differently.
 */
export function isSameDefinition(a: Definition, b: Definition): boolean {
  return isDeepStrictEqual(meaningOf(a), meaningOf(b));
}

function meaningOf(definition: Definition): unknown {
  try {
    const { score, fields, ...rest } = parseSchema(definition);
    const byName = new Map(fields.map((field) => [field.name, { ...field, id: 0, tuning: [] }]));
    // Redis stores the score with single precision.
    return { ...rest, score: Math.fround(score), fields: byName };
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
  if (!isList(reply)) throw unknownFormat();
  return reply instanceof Map ? [...reply].flat() : [...(reply as Iterable<Reply>)];
}

function isList(reply: Reply | undefined): boolean {
  return reply instanceof Map || reply instanceof Set || Array.isArray(reply);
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
