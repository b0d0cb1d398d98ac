import { limits } from "../../base/limits.ts";
import { SearchError, unsupported } from "../errors.ts";
import type { Field, Schema } from "../schema.ts";
import { foldCase } from "../text/case.ts";
import { defaultStopWords } from "../text/words.ts";
import { amountOf, checkedWeight, SearchArguments, unknownOption } from "./arguments.ts";
import { badArgument, shown, tooLarge } from "./errors.ts";
import { SearchPaths } from "./paths.ts";
import { parseVectorOptions, type VectorTypes } from "./vector-field.ts";

const omittedOptions: ReadonlyMap<string, string> = new Map([
  ["FILTER", "select the documents by PREFIX, or filter in the query"],
  ["LANGUAGE_FIELD", "remove it, and use NOSTEM for text that is not English"],
  ["TEMPORARY", "remove the index with FT.DROPINDEX"],
  ..."SCORE_FIELD PAYLOAD_FIELD MAXTEXTFIELDS NOOFFSETS NOHL NOFIELDS NOFREQS SKIPINITIALSCAN INDEXALL ASYNC"
    .split(" ")
    .map((option) => [option, "remove it"] as const),
]);

/**
 * Parses the arguments of FT.CREATE after the name of the index. It runs while log entries are applied and snapshots are
 * loaded, so a change to what it accepts needs a new engine version.
 */
export function parseSchema(
  words: readonly string[],
  vectorTypes: VectorTypes = ["FLOAT32", "FLOAT64"],
): Schema {
  const args = argumentsOf(words);
  const options = parseOptions(args);
  return {
    ...options,
    fields: parseFields(args, options.keyType === "JSON" ? new SearchPaths() : undefined, vectorTypes),
  };
}

/** The arguments of FT.CREATE after the name of the index, and their meaning. */
interface Definition {
  readonly words: readonly string[];
  readonly schema: Schema;
}

/**
 * Returns a definition with the fields of FT.ALTER. They come last, unless FT.CREATE would then read the first name as an
 * option of the field before it, as in `title TEXT weight NUMERIC`.
 */
export function addFields({ words, schema }: Definition, added: readonly string[]): Definition {
  const args = argumentsOf(words);
  parseOptions(args);
  const [options, existing] = [words.slice(0, args.position), words.slice(args.position)];
  const { fields } = parseSchema([...options, ...added]);
  const isAppended = !isOptionOf(schema.fields.at(-1)!, added[0]!);
  if (!isAppended && isOptionOf(fields.at(-1)!, existing[0]!))
    throw new SearchError(`\`${shown(added[0]!)}\` would be read as an option: add another field before it`);
  const all = isAppended ? [...words, ...added] : [...options, ...added, ...existing];
  return { words: all, schema: parseSchema(all) };
}

/** Whether `parseField` takes a word after this field as one of its options. */
function isOptionOf({ type, isSortable }: Field, word: string): boolean {
  const own = { TEXT: "WEIGHT NOSTEM PHONETIC", TAG: "SEPARATOR CASESENSITIVE" };
  const ofStrings = type === "TEXT" || type === "TAG" ? ` INDEXEMPTY WITHSUFFIXTRIE ${own[type]}` : "";
  return `SORTABLE NOINDEX INDEXMISSING${isSortable ? " UNF" : ""}${ofStrings}`
    .split(" ")
    .includes(word.toUpperCase());
}

/** Returns the prefixes that `parseSchema` would return, without the cost of parsing the fields. */
export function parsePrefixes(words: readonly string[]): readonly string[] {
  return parseOptions(argumentsOf(words)).prefixes;
}

function argumentsOf(words: readonly string[]): SearchArguments {
  if (words.reduce((bytes, word) => bytes + word.length + 1, 0) > limits.searchDefinitionBytesMax)
    throw tooLarge(`a definition may have ${limits.searchDefinitionBytesMax} bytes: use several indexes`);
  return new SearchArguments(words);
}

function parseOptions(args: SearchArguments): Omit<Schema, "fields"> {
  let keyType: Schema["keyType"] = "HASH";
  let prefixes: readonly string[] = [];
  let score = 1;
  let stopWords = defaultStopWords;
  while (!args.accept("SCHEMA")) {
    if (args.isDone) throw new SearchError("No schema found");
    if (args.accept("ON")) keyType = args.choice("ON", ["HASH", "JSON"]);
    else if (args.accept("PREFIX")) prefixes = args.list("PREFIX");
    else if (args.accept("SCORE")) score = amountOf(args.text("SCORE"), "SCORE");
    else if (args.accept("STOPWORDS")) stopWords = new Set(args.list("STOPWORDS").map(foldCase));
    else if (args.accept("LANGUAGE")) args.only("LANGUAGE", "ENGLISH");
    else throw unknownOption(args.text("FT.CREATE"), omittedOptions);
  }
  if (score > 1) throw badArgument("SCORE", "a number from 0 to 1");
  if (prefixes.length > limits.searchPrefixesMax)
    throw tooLarge(
      `an index may have ${limits.searchPrefixesMax} prefixes: use shorter ones that keys share`,
    );
  return { keyType, prefixes: prefixes.length > 0 ? prefixes : [""], score, stopWords };
}

function parseFields(
  args: SearchArguments,
  paths: SearchPaths | undefined,
  vectorTypes: VectorTypes,
): Field[] {
  if (args.isDone) throw new SearchError("Fields arguments are missing");
  const fields = new Map<string, Field>();
  while (!args.isDone) {
    if (fields.size === limits.searchFieldsMax)
      throw tooLarge(`an index may have ${limits.searchFieldsMax} fields: list only those that queries use`);
    const field = parseField(args, fields.size, paths, vectorTypes);
    if (fields.has(field.name)) throw new SearchError(`Duplicate field in schema - ${shown(field.name)}`);
    fields.set(field.name, field);
  }
  return [...fields.values()];
}

const fieldTypes = ["TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"] as const;

function parseField(
  args: SearchArguments,
  id: number,
  paths: SearchPaths | undefined,
  vectorTypes: VectorTypes,
): Field {
  const identifier = args.text("SCHEMA");
  const name = args.accept("AS") ? args.text("AS") : identifier;
  if (args.isDone) throw new SearchError(`Field \`${shown(name)}\` does not have a type`);
  if (args.accept("GEOSHAPE")) throw unsupported("GEOSHAPE", "use GEO for points");
  const type = fieldTypes.find((keyword) => args.accept(keyword));
  if (type === undefined) throw new SearchError(`Invalid field type for field \`${shown(name)}\``);
  const vector = type === "VECTOR" ? parseVectorOptions(args, vectorTypes) : undefined;
  const common = {
    id,
    identifier,
    name,
    path: paths?.parse(identifier),
    isSortable: false,
    isUnnormalized: false,
    isIndexed: true,
    indexesEmpty: false,
    indexesMissing: false,
  };
  const text = { weight: 1, isStemmed: true };
  const tag = { separator: paths === undefined ? "," : "", isCaseSensitive: false };
  const hasStrings = type === "TEXT" || type === "TAG";
  // An option of another type is the name of the next field, as in `price NUMERIC weight NUMERIC`.
  for (;;) {
    if (args.accept("SORTABLE")) common.isSortable = true;
    else if (common.isSortable && args.accept("UNF")) common.isUnnormalized = true;
    else if (args.accept("NOINDEX")) common.isIndexed = false;
    else if (args.accept("INDEXMISSING")) common.indexesMissing = true;
    else if (hasStrings && args.accept("INDEXEMPTY")) common.indexesEmpty = true;
    else if (type === "TEXT" && args.accept("WEIGHT"))
      text.weight = checkedWeight(amountOf(args.text("WEIGHT"), "WEIGHT"));
    else if (type === "TEXT" && args.accept("NOSTEM")) text.isStemmed = false;
    else if (type === "TEXT" && args.accept("PHONETIC")) throw unsupported("PHONETIC");
    else if (type === "TAG" && args.accept("SEPARATOR")) tag.separator = parseSeparator(args);
    else if (type === "TAG" && args.accept("CASESENSITIVE")) tag.isCaseSensitive = true;
    else if (hasStrings && args.accept("WITHSUFFIXTRIE")) Object.assign(common, { hasSuffixTrie: true });
    else break;
  }
  if (common.isSortable && (type === "NUMERIC" || tag.isCaseSensitive || paths !== undefined))
    common.isUnnormalized = true;
  if (type === "TEXT") return { type, ...common, ...text };
  if (type === "TAG") return { type, ...common, ...tag };
  return type === "VECTOR" ? { type, ...common, ...vector! } : { type, ...common };
}

function parseSeparator(args: SearchArguments): string {
  const separator = args.text("SEPARATOR");
  if (separator.length !== 1) throw badArgument("SEPARATOR", "one ASCII character");
  return separator;
}
