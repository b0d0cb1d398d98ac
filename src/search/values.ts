import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { parseDouble, parseTextDouble } from "../base/math/parse-double.ts";
import { Meter } from "../base/meter.ts";
import { copyBytes } from "../base/words.ts";
import { stepsPerAllocation, stepsPerConversion, stepsPerParsedByte, stepsPerValue } from "../json/costs.ts";
import { countOf, endOf, isNumber, payloadOf, tags, typeAt } from "../json/node.ts";
import { numberAt } from "../json/numbers.ts";
import { Selection } from "../json/path/selection.ts";
import type { Bytes, Document, JsonDocument, Values } from "./document.ts";
import { OversizedError, SearchError } from "./errors.ts";
import type { Field, VectorField } from "./schema.ts";
import { readComponents } from "./vectors/components.ts";
import { elementBytesOf, newVectors } from "./vectors/elements.ts";

const longitudeMax = 180;
/** The latitude limit of the Web Mercator projection, as in GEOADD. */
const latitudeMax = 85.05112878;
/** The length at which an error cuts off the value that it quotes. */
const quotedBytesMax = 64;
/** Steps to throw and catch an error. */
const stepsPerFailure = 3_000;

/** What makes a key a document. It decides which keys FT.DROPINDEX DD deletes. */
export interface DocumentRules {
  readonly searchDocumentBytesMax: number;
  readonly searchValuesMax: number;
  readonly searchFieldWorkMax: number;
  /** Whether a vector must be finite, and a coordinate must not be empty. */
  readonly isStrict?: true;
}

const none: readonly never[] = [];
const idle = new Meter();
const selection = new Selection();

/**
 * Reads a field of a document. Returns undefined if it is missing or null, and no values for an empty array. Throws
 * SearchError if a value has the wrong type, or OversizedError if the field exceeds a limit.
 *
 * The result and the steps that are counted on `meter` decide the results of log entries.
 */
export function readValues(
  field: Field,
  document: Document,
  meter: Meter = new Meter(),
  rules: DocumentRules = limits,
): Values | undefined {
  try {
    meter.spend(stepsPerValue);
    if (document.keyType === "JSON") return readJsonField(field, document, meter, rules);
    const value = document.get(field.identifier);
    return value && readHashField(field, value, meter, rules);
  } catch (error) {
    meter.spend(stepsPerFailure);
    throw error;
  }
}

function readHashField(field: Field, { bytes, from, to }: Bytes, meter: Meter, rules: DocumentRules): Values {
  const size = to - from;
  checkSize(field, size, rules);
  meter.spend(size * stepsPerParsedByte);
  switch (field.type) {
    case "TEXT":
    case "TAG":
      return { texts: [bytes.toString("latin1", from, to)], numbers: none };
    case "NUMERIC": {
      meter.spend(stepsPerConversion);
      const number = parseDouble(bytes, from, to);
      if (number === undefined) throw invalid(field, `${quote(bytes, from, to)} is not a number`);
      // The sum turns -0 into 0.
      return { texts: none, numbers: [number + 0] };
    }
    case "GEO":
      return { texts: none, numbers: readLocation(field, bytes, from, to, meter, rules) };
    case "VECTOR": {
      const expected = elementBytesOf(field) * field.dimensions;
      if (size !== expected) throw invalid(field, `the vector has ${size} bytes instead of ${expected}`);
      meter.spend(stepsPerAllocation);
      const numbers = newVectors(field, field.dimensions);
      copyBytes(bytes, from, to, new Uint8Array(numbers.buffer), 0);
      if (rules.isStrict && !numbers.every(Number.isFinite)) throw invalid(field, "the vector is not finite");
      return { texts: none, numbers };
    }
  }
}

/** Reads the matches of a field's path under a meter of their own, so that the caller's work does not affect the result. */
function readJsonField(
  field: Field,
  document: JsonDocument,
  total: Meter,
  rules: DocumentRules,
): Values | undefined {
  const meter = new Meter({
    steps: rules.searchFieldWorkMax,
    matches: rules.searchValuesMax,
    documentBytes: 0,
    outputBytes: 0,
  });
  selection.reset(meter);
  try {
    const nodes = selectNodes(field, document, meter);
    if (nodes === undefined) return undefined;
    return field.type === "VECTOR"
      ? readVectors(field, document.bytes, nodes, meter, rules)
      : readScalars(field, document.bytes, nodes, meter, rules);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (error.code !== "TOO_LARGE") throw invalid(field, error.message);
    const reason = `the path selects more than ${rules.searchValuesMax} values, or takes too long`;
    throw invalid(field, reason, OversizedError);
  } finally {
    selection.reset(idle);
    total.spend(meter.steps);
  }
}

/** Returns the offsets of a field's values other than null, or undefined if the path matches nothing but null. */
function selectNodes(field: Field, { bytes, root }: JsonDocument, meter: Meter): number[] | undefined {
  if (field.path === undefined) return undefined;
  const matches = selection.select(bytes, root, field.path.segments);
  let nodes: number[] | undefined;
  for (let i = 0; i < matches.length; i++) {
    const match = matches.at(i);
    if (bytes[match] === tags.null) continue;
    nodes ??= [];
    const end = endOf(bytes, match);
    for (let at = isList(field, bytes, match) ? payloadOf(bytes, match) : match; at < end;) {
      meter.spend(stepsPerValue);
      if (bytes[at] !== tags.null) meter.checkMatches(nodes.push(at));
      at = endOf(bytes, at);
    }
  }
  return nodes;
}

/** Whether a node is an array of a field's values. A single vector is an array too, but of numbers. */
function isList(field: Field, bytes: Buffer, at: number): boolean {
  if (typeAt(bytes, at) !== "array") return false;
  const first = payloadOf(bytes, at);
  return field.type !== "VECTOR" || (first < endOf(bytes, at) && typeAt(bytes, first) === "array");
}

function readScalars(
  field: Field,
  bytes: Buffer,
  nodes: readonly number[],
  meter: Meter,
  rules: DocumentRules,
): Values {
  const texts: string[] = [];
  const numbers: number[] = [];
  let size = 0;
  for (const at of nodes) {
    const type = typeAt(bytes, at);
    if (field.type === "NUMERIC" && isNumber(bytes, at)) numbers.push(Number(numberAt(bytes, at, meter)) + 0);
    else if (field.type === "TAG" && type === "boolean") texts.push(String(bytes[at] === tags.true));
    else if (field.type !== "NUMERIC" && type === "string") {
      const from = payloadOf(bytes, at);
      const to = endOf(bytes, at);
      size += to - from;
      checkSize(field, size, rules);
      meter.spend(stepsPerValue + (to - from) * stepsPerParsedByte);
      if (field.type === "GEO") numbers.push(...readLocation(field, bytes, from, to, meter, rules));
      else texts.push(bytes.toString("latin1", from, to));
    } else throw wrongType(field, bytes, at);
  }
  return { texts, numbers };
}

function readVectors(
  field: VectorField,
  bytes: Buffer,
  nodes: readonly number[],
  meter: Meter,
  rules: DocumentRules,
): Values {
  const { dimensions } = field;
  for (const at of nodes) {
    if (typeAt(bytes, at) !== "array") throw wrongType(field, bytes, at);
    const count = countOf(bytes, at, meter);
    if (count !== dimensions)
      throw invalid(field, `the vector has ${count} elements instead of ${dimensions}`);
  }
  meter.spend(stepsPerAllocation + nodes.length * dimensions * stepsPerValue);
  const numbers = newVectors(field, nodes.length * dimensions);
  for (const [i, at] of nodes.entries()) readComponents(bytes, at, numbers, i * dimensions, meter);
  for (let i = 0; i < numbers.length; i++)
    if (rules.isStrict ? !Number.isFinite(numbers[i]) : Number.isNaN(numbers[i]))
      throw invalid(field, "the vector has an element that is not a number");
  return { texts: none, numbers };
}

/** Parses a longitude and a latitude, which a comma or a space separates. As in Redis, an empty one is 0. */
function readLocation(
  field: Field,
  bytes: Buffer,
  from: number,
  to: number,
  meter: Meter,
  rules: DocumentRules,
): [number, number] {
  meter.spend(2 * stepsPerConversion);
  let middle = from;
  while (middle < to && bytes[middle] !== 0x2c && bytes[middle] !== 0x20) middle++;
  const empty = rules.isStrict || middle === to ? Number.NaN : 0;
  const longitude = from < middle ? (parseDouble(bytes, from, middle) ?? Number.NaN) : empty;
  const latitude = middle + 1 < to ? (parseTextDouble(bytes, middle + 1, to) ?? Number.NaN) : empty;
  if (Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax) return [longitude, latitude];
  throw invalid(field, `${quote(bytes, from, to)} is not a valid longitude,latitude pair`);
}

function checkSize(field: Field, size: number, { searchDocumentBytesMax }: DocumentRules): void {
  if (size > searchDocumentBytesMax)
    throw invalid(field, `an indexed field may have ${searchDocumentBytesMax} bytes`, OversizedError);
}

function quote(bytes: Buffer, from: number, to: number): string {
  const end = Math.min(to, from + quotedBytesMax);
  // Clients decode FT.INFO as UTF-8, and some fail on other bytes.
  return `'${bytes.toString("latin1", from, end).replace(/[^ -~]/g, "?")}${end < to ? "..." : ""}'`;
}

function wrongType(field: Field, bytes: Buffer, at: number): SearchError {
  return invalid(field, `a JSON ${typeAt(bytes, at)} has the wrong type`);
}

/** Creates the error without calling its constructor, whose stack trace would cost more than indexing a document. */
function invalid(field: Field, reason: string, type: typeof SearchError = SearchError): SearchError {
  const error: SearchError = Object.create(type.prototype);
  error.message = `Invalid value in the ${field.type} field \`${field.name}\`: ${reason}`;
  return error;
}
