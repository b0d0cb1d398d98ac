import { limits } from "../../base/limits.ts";
import { SearchError, unsupported } from "../errors.ts";
import type { Distance, Nearest, Query } from "../query.ts";
import { newVectors } from "../vectors/elements.ts";
import { amountOf, countOf } from "./arguments.ts";
import type { QueryContext } from "./context.ts";
import { shown, tooLarge } from "./errors.ts";
import { unescaped } from "./lexer.ts";
import { vanished } from "./operators.ts";
import { parseTuning } from "./vector-field.ts";

/** The attributes that tune an approximate search. They have no effect on an exact search. */
const tuningAttributes: ReadonlySet<string> = new Set([
  ..."EF_RUNTIME EPSILON HYBRID_POLICY BATCH_SIZE SHARD_K_RATIO RERANK".split(" "),
  ..."SEARCH_WINDOW_SIZE USE_SEARCH_HISTORY SEARCH_BUFFER_CAPACITY".split(" "),
]);
const omittedAttributes: ReadonlySet<string> = new Set(["SLOP", "INORDER", "PHONETIC"]);

/** Parses `=>[KNN count @field $vector …]`, and the attributes after it. */
export function parseNearest(context: QueryContext): Nearest {
  const { lexer } = context;
  lexer.nextValue();
  if (!lexer.isKeyword("KNN")) lexer.fail();
  const count = countOf(nextValue(context), "KNN");
  if (count > limits.searchResultsMax)
    throw tooLarge(`KNN may ask for ${limits.searchResultsMax} results: use a lower count`);
  lexer.nextValue();
  lexer.check("field");
  let distance = parseDistance(context, unescaped(lexer.text));
  for (; lexer.isPlainTerm; lexer.nextValue()) {
    const name = lexer.isKeyword("AS") ? "YIELD_DISTANCE_AS" : lexer.text;
    distance = withAttribute(context, distance, name, nextValue(context));
  }
  lexer.expect("]");
  if (lexer.is("=>{"))
    for (const [name, value] of readAttributes(context))
      distance = withAttribute(context, distance, name, value);
  if (distance.name === undefined)
    distance = context.nameDistance(distance, `__${distance.field.name}_score`);
  return { distance, count };
}

/** Parses `VECTOR_RANGE radius $vector`. */
export function parseVectorRange(context: QueryContext, fieldName: string): Query {
  const radius = amountOf(nextValue(context), "VECTOR_RANGE");
  return { kind: "near", distance: parseDistance(context, fieldName), radius };
}

/** Parses the parameter with the vector, which follows the current token. */
function parseDistance(context: QueryContext, fieldName: string): Distance {
  const { lexer } = context;
  lexer.nextValue();
  if (!lexer.isParameter) lexer.fail();
  const bytes = context.tokenValue();
  lexer.nextValue();
  const field = context.indexedField(fieldName);
  if (field?.type !== "VECTOR")
    throw new SearchError(`Expected a VECTOR field, but \`${shown(fieldName)}\` is not one`);
  const vector = newVectors(field, field.dimensions);
  if (bytes.length !== vector.byteLength)
    throw new SearchError(
      `Error parsing vector similarity query: query vector blob size (${bytes.length}) does not match index's expected size (${vector.byteLength}).`,
    );
  Buffer.from(vector.buffer).write(bytes, 0, "latin1");
  return { field, vector, name: undefined };
}

/** Parses the attributes after a condition, and returns the condition with them. */
export function parseAttributes(context: QueryContext, condition: Query): Query {
  let operand = condition;
  let weight = 1;
  for (const [name, value] of readAttributes(context)) {
    if (name.toUpperCase() === "WEIGHT") weight = amountOf(value, "$weight");
    else if (operand.kind === "near")
      operand = { ...operand, distance: withAttribute(context, operand.distance, name, value) };
    else throw invalidAttribute(name);
  }
  return weight === 1 || operand === vanished ? operand : { kind: "weight", weight, operand };
}

/** Parses `=>{$name: value; …}`. */
function readAttributes(context: QueryContext): [name: string, value: string][] {
  const { lexer } = context;
  const attributes: [string, string][] = [];
  do {
    lexer.nextValue();
    if (!lexer.is("term") || !lexer.isParameter) break;
    context.countCondition();
    const name = lexer.text;
    lexer.nextValue();
    lexer.check(":");
    attributes.push([name, nextValue(context)]);
    lexer.nextValue();
  } while (lexer.is(";"));
  lexer.expect("}");
  return attributes;
}

function withAttribute(context: QueryContext, distance: Distance, name: string, value: string): Distance {
  const attribute = name.toUpperCase();
  if (attribute === "YIELD_DISTANCE_AS") return context.nameDistance(distance, unescaped(value));
  if (!tuningAttributes.has(attribute)) throw invalidAttribute(name);
  parseTuning(attribute, value);
  return distance;
}

function invalidAttribute(name: string): SearchError {
  return omittedAttributes.has(name.toUpperCase())
    ? unsupported(`the attribute $${name}`)
    : new SearchError(`Invalid attribute ${shown(name)}`);
}

function nextValue(context: QueryContext): string {
  context.lexer.nextValue();
  return context.tokenValue();
}
