import { limits } from "../../base/limits.ts";
import { ProtobufReader } from "../../base/protobuf.ts";
import { depthMax, isDefault, readValue as readEncoded } from "./codec.ts";
import { forEachToken } from "./json-tokens.ts";
import { type Draft, type Field, fieldsOf, type Message, type MessageName } from "./schema.ts";

/** JSON input that does not match the expected message type. */
export class JsonError extends Error {
  override readonly name = "JsonError";
}

/**
 * Serializes a message as etcd's gateway does: protobuf field names, 64-bit integers as strings, bytes as
 * base64, and enums by name. Default values are omitted.
 */
export function toJson<Name extends MessageName>(name: Name, message: Message<Name> | Draft<Name>): string {
  const values = message as Readonly<Record<string, unknown>>;
  // Use concatenation, which does not copy. `join` would copy the whole text once per nesting level.
  let members = "";
  for (const field of fieldsOf[name]) {
    const value = values[field.name];
    if (value === undefined || (field.message === "" || field.isList ? isDefault(value) : false)) continue;
    const text = field.isList ? listOf(field, value as readonly unknown[]) : textOf(field, value);
    members += `${members === "" ? "" : ","}"${field.name}":${text}`;
  }
  return `{${members}}`;
}

/**
 * Converts the encoded message in bytes[from, to) like `toJson`, and yields the text in pieces, so that it
 * may be longer than a string. The items of each list must be adjacent.
 */
export function* toJsonPieces(name: MessageName, bytes: Buffer, from: number, to: number): Generator<string> {
  const reader = new ProtobufReader().open(bytes, from, to);
  let last: Field | undefined;
  yield "{";
  while (reader.next()) {
    const field = fieldsOf[name].find(({ number }) => number === reader.field)!;
    const separator = last === undefined ? "" : last.isList ? "]," : ",";
    const start = field === last ? "," : `${separator}"${field.name}":${field.isList ? "[" : ""}`;
    last = field;
    if (field.message === "" || field.message === "KeyValue") {
      yield start + textOf(field, readEncoded(field, reader, 0));
      continue;
    }
    reader.range();
    yield start;
    yield* toJsonPieces(field.message, bytes, reader.from, reader.to);
  }
  yield last?.isList ? "]}" : "}";
}

function listOf(field: Field, items: readonly unknown[]): string {
  const texts = items.map((item) => textOf(field, item));
  // Concatenate nested transaction operations to avoid copying. Join other lists, which may be long, because
  // a flat string uses less memory.
  const nests = field.message === "ResponseOp" || field.message === "RequestOp";
  return `[${nests ? texts.reduce((all, text) => `${all},${text}`) : texts.join(",")}]`;
}

function textOf({ message, scalar, enumNames }: Field, value: unknown): string {
  if (message !== "") return toJson(message, value as Message<typeof message>);
  if (scalar === "bytes") return `"${(value as Buffer).toString("base64")}"`;
  if (scalar === "int64" || scalar === "uint64") return `"${value}"`;
  return JSON.stringify(enumNames?.[value as number] ?? value);
}

/**
 * Parses a gateway request. Field names may be in snake_case or camelCase, integers may be numbers or
 * strings, and enums may be names or numbers. Throws `JsonError`.
 */
export function fromJson<Name extends MessageName>(name: Name, text: string): Draft<Name> {
  return readObject(name, parse(text), 0) as Draft<Name>;
}

function parse(text: string): unknown {
  if (text.trim() === "") return {};
  // JSON.parse rounds integers above 53 bits, such as lease IDs. Quote them first to keep them exact.
  let quoted = "";
  let copied = 0;
  let tokens = 0;
  forEachToken(text, (token, index) => {
    if (++tokens > limits.etcdJsonTokensMax) throw new JsonError("etcdserver: request is too large");
    if (token.length <= 15 || !/^-?\d+$/.test(token)) return;
    quoted += `${text.slice(copied, index)}"${token}"`;
    copied = index + token.length;
  });
  try {
    return JSON.parse(quoted + text.slice(copied));
  } catch (error) {
    throw new JsonError((error as Error).message);
  }
}

function readObject(name: MessageName, value: unknown, depth: number): Record<string, unknown> {
  if (depth > depthMax) throw new JsonError("etcdserver: too many operations in txn request");
  if (typeof value !== "object" || value === null || Array.isArray(value))
    throw new JsonError(`expected an object for ${name}`);
  const values: Record<string, unknown> = {};
  for (const [key, given] of Object.entries(value)) {
    const field = fieldsOf[name].find((one) => one.name === key || one.camelName === key);
    // As in etcd, unknown fields are ignored, since newer clients may send them.
    if (field === undefined || given === null) continue;
    if (!field.isList) values[field.name] = readValue(field, given, depth);
    else if (Array.isArray(given)) values[field.name] = given.map((item) => readValue(field, item, depth));
    else throw new JsonError(`expected a list for ${key}`);
  }
  return values;
}

function readValue({ name, message, scalar, enumNames }: Field, given: unknown, depth: number): unknown {
  if (message !== "") return readObject(message, given, depth + 1);
  const expected = scalar ?? "name of a value";
  if (typeof given === "object" && given !== null)
    throw new JsonError(`${name}: an object or array is not a valid ${expected}`);
  if (enumNames !== undefined) {
    const value = typeof given === "number" ? given : enumNames.indexOf(String(given));
    if (enumNames[value] !== undefined) return value;
  } else if (scalar === "bool") {
    if (typeof given === "boolean") return given;
  } else if (scalar === "string") {
    if (typeof given === "string") return given;
  } else if (scalar === "bytes") {
    if (typeof given === "string") {
      const wrongAt = given.search(notBase64);
      if (wrongAt === -1) return Buffer.from(given, "base64");
      throw new JsonError(`illegal base64 data at input byte ${wrongAt}`);
    }
  } else if (/^-?\d{1,20}$/.test(String(given)) && typeof given !== "object") {
    const value = BigInt(given as string | number);
    if (scalar === "uint32") return Number(value);
    const fits = scalar === "int64" ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value);
    if (fits === value) return value;
  }
  throw new JsonError(`${name}: ${JSON.stringify(given).slice(0, shownMax)} is not a valid ${expected}`);
}

/** The maximum number of characters of an invalid value quoted in an error. */
const shownMax = 100;

/** Matches a character that is invalid in both standard and URL-safe base64, or misplaced padding. */
const notBase64 = /[^\w+/=-]|=(?=[^=])/;
