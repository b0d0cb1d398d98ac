import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { parseDouble, parseTextDouble } from "../base/math/parse-double.ts";
import { Meter, type MeterLimits } from "../base/meter.ts";
import { copyBytes } from "../base/words.ts";
import { stepsPerAllocation, stepsPerConversion, stepsPerParsedByte, stepsPerValue } from "../json/costs.ts";
import { countOf, endOf, isNumber, payloadOf, tags, typeAt } from "../json/node.ts";
import { numberAt } from "../json/numbers.ts";
import { Selection } from "../json/path/selection.ts";
import type { Bytes, Document, JsonDocument, Values } from "./document.ts";
import { SearchError } from "./errors.ts";
import type { Field, VectorField } from "./schema.ts";
import { readComponents } from "./vectors/components.ts";
import { elementBytesOf, newVectors, type Vectors } from "./vectors/elements.ts";

const longitudeMax = 180;
/** The latitude limit of the Web Mercator projection, as in GEOADD. */
const latitudeMax = 85.05112878;
/** The length at which an error cuts off the value that it quotes. */
const quotedBytesMax = 64;
/** Steps to throw and catch an error. */
const stepsPerFailure = 3_000;

const none: readonly never[] = [];
const idle = new Meter();
const selection = new Selection();

/**
 * Reads a field of a document. Returns undefined if it is missing or null, and no values for an empty array. Throws
 * SearchError if a value has the wrong type, or the field exceeds a limit.
 *
 * The result and the steps that are counted on `meter` decide the results of log entries.
 */
export function readValues(field: Field, document: Document, meter: Meter = new Meter()): Values | undefined {
  try {
    meter.spend(stepsPerValue);
    if (document.keyType === "JSON") return readJsonField(field, document, meter);
    const value = document.get(field.identifier);
    return value && readHashField(field, value, meter);
  } catch (error) {
    meter.spend(stepsPerFailure);
    throw error;
  }
}

function readHashField(field: Field, { bytes, from, to }: Bytes, meter: Meter): Values {
  const size = to - from;
  checkSize(field, size);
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
      return { texts: none, numbers: readLocation(field, bytes, from, to, meter) };
    case "VECTOR": {
      const expected = elementBytesOf(field) * field.dimensions;
      if (size !== expected) throw invalid(field, `the vector has ${size} bytes instead of ${expected}`);
      meter.spend(stepsPerAllocation);
      const numbers = newVectors(field, field.dimensions);
      copyBytes(bytes, from, to, new Uint8Array(numbers.buffer), 0);
      return finiteVectors(field, numbers);
    }
  }
}

/** Reads the matches of a field's path under a meter of their own, so that the caller's work does not affect the result. */
function readJsonField(field: Field, document: JsonDocument, total: Meter): Values | undefined {
  const meter = new Meter(fieldLimits());
  selection.reset(meter);
  try {
    const nodes = selectNodes(field, document, meter);
    if (nodes === undefined) return undefined;
    return field.type === "VECTOR"
      ? readVectors(field, document.bytes, nodes, meter)
      : readScalars(field, document.bytes, nodes, meter);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw invalid(
      field,
      error.code === "TOO_LARGE"
        ? `the path selects more than ${limits.searchValuesMax} values, or takes too long: use several keys`
        : error.message,
    );
  } finally {
    selection.reset(idle);
    total.spend(meter.steps);
  }
}

function fieldLimits(): MeterLimits {
  return {
    steps: limits.searchFieldWorkMax,
    matches: limits.searchValuesMax,
    documentBytes: 0,
    outputBytes: 0,
  };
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

function readScalars(field: Field, bytes: Buffer, nodes: readonly number[], meter: Meter): Values {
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
      checkSize(field, size);
      meter.spend(stepsPerValue + (to - from) * stepsPerParsedByte);
      if (field.type === "GEO") numbers.push(...readLocation(field, bytes, from, to, meter));
      else texts.push(bytes.toString("latin1", from, to));
    } else throw wrongType(field, bytes, at);
  }
  return { texts, numbers };
}

function readVectors(field: VectorField, bytes: Buffer, nodes: readonly number[], meter: Meter): Values {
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
  return finiteVectors(field, numbers);
}

function finiteVectors(field: VectorField, numbers: Vectors): Values {
  for (let i = 0; i < numbers.length; i++)
    if (!Number.isFinite(numbers[i]))
      throw invalid(field, `the vector has an element that is not a finite ${field.elementType} number`);
  return { texts: none, numbers };
}

/** Parses a longitude and a latitude, which a comma or a space separates. */
function readLocation(field: Field, bytes: Buffer, from: number, to: number, meter: Meter): [number, number] {
  meter.spend(2 * stepsPerConversion);
  let middle = from;
  while (middle < to && bytes[middle] !== 0x2c && bytes[middle] !== 0x20) middle++;
  const longitude = parseDouble(bytes, from, middle) ?? Number.NaN;
  const latitude = (middle + 1 < to ? parseTextDouble(bytes, middle + 1, to) : undefined) ?? Number.NaN;
  if (Math.abs(longitude) <= longitudeMax && Math.abs(latitude) <= latitudeMax) return [longitude, latitude];
  throw invalid(field, `${quote(bytes, from, to)} is not a valid longitude,latitude pair`);
}

function checkSize(field: Field, size: number): void {
  if (size > limits.searchDocumentBytesMax)
    throw invalid(
      field,
      `an indexed field may have ${limits.searchDocumentBytesMax} bytes: use several keys`,
    );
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
function invalid(field: Field, reason: string): SearchError {
  const error: SearchError = Object.create(SearchError.prototype);
  error.message = `Invalid value in the ${field.type} field \`${field.name}\`: ${reason}`;
  return error;
}
