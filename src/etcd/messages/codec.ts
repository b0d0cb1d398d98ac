import { limits } from "../../base/limits.ts";
import { ProtobufError, ProtobufReader, type ProtobufWriter } from "../../base/protobuf.ts";
import { type Draft, type Field, fieldsOf, type Message, type MessageName } from "./schema.ts";

type Values = Record<string, unknown>;

/** Reads bytes[from, to) as a message. Throws ProtobufError. */
export function decode<Name extends MessageName>(
  name: Name,
  bytes: Buffer,
  from: number = 0,
  to: number = bytes.length,
): Message<Name> {
  return read(name, bytes, from, to, 0) as Message<Name>;
}

/** Encodes a message and appends it to `writer`. */
export function encode<Name extends MessageName>(
  name: Name,
  message: Draft<Name>,
  writer: ProtobufWriter,
): void {
  const values = message as Values;
  for (const field of fieldsOf[name]) {
    const value = values[field.name];
    if (value === undefined) continue;
    if (field.isList) writeList(field, value as readonly unknown[], writer);
    else if (field.message !== "" || !isDefault(value)) write(field, value, writer);
  }
}

/** Whether a value is its type's protobuf default, which an absent field has. */
export function isDefault(value: unknown): boolean {
  return value === 0 || value === 0n || value === false || (value as { length?: number }).length === 0;
}

function read(name: MessageName, bytes: Buffer, from: number, to: number, depth: number): Values {
  if (depth > depthMax) throw new ProtobufError("messages within messages without end");
  const fields = fieldsOf[name];
  const values: Values = {};
  for (const field of fields) values[field.name] = defaultOf(field);
  const reader = new ProtobufReader().open(bytes, from, to);
  while (reader.next()) {
    const field = fields.find(({ number }) => number === reader.field);
    if (field === undefined) reader.skip();
    else if (!field.isList) values[field.name] = readValue(field, reader, depth);
    else if (field.enumNames !== undefined && reader.isRange)
      readPacked(reader, values[field.name] as number[]);
    else (values[field.name] as unknown[]).push(readValue(field, reader, depth));
  }
  return values;
}

function defaultOf({ isList, message, scalar }: Field): unknown {
  if (isList) return [];
  if (message !== "") return undefined;
  return scalar === undefined ? 0 : scalarDefaults[scalar];
}

const scalarDefaults: Readonly<Record<NonNullable<Field["scalar"]>, unknown>> = {
  bytes: Buffer.alloc(0),
  string: "",
  bool: false,
  uint32: 0,
  int64: 0n,
  uint64: 0n,
};

/** Reads the value of the field at which `reader` is positioned. */
export function readValue({ scalar, message }: Field, reader: ProtobufReader, depth: number): unknown {
  if (message !== "") {
    reader.range();
    return read(message, reader.buffer, reader.from, reader.to, depth + 1);
  }
  if (scalar === "bytes") return Buffer.from(reader.bytes());
  if (scalar === "string") return reader.text();
  if (scalar === "bool") return reader.boolean();
  if (scalar !== "int64" && scalar !== "uint64") return reader.number();
  reader.int64();
  const value = (BigInt(reader.high) << 32n) | BigInt(reader.low);
  return scalar === "int64" ? value : BigInt.asUintN(64, value);
}

/** Reads a packed list of enum values, each of which fits in one byte. */
function readPacked(reader: ProtobufReader, numbers: number[]): void {
  reader.range();
  for (let at = reader.from; at < reader.to; at++) numbers.push(reader.buffer[at]!);
}

/**
 * Writes a repeated field. Unlike a singular field, its items are written even if they have the default
 * value.
 */
function writeList(field: Field, items: readonly unknown[], writer: ProtobufWriter): void {
  if (field.enumNames !== undefined) writer.bytes(field.number, Buffer.from(items as readonly number[]));
  else if (field.message !== "") for (const item of items) write(field, item, writer);
  else {
    for (const item of items) {
      const begin = writer.begin(field.number);
      writer.raw(typeof item === "string" ? Buffer.from(item) : (item as Buffer));
      writer.end(begin);
    }
  }
}

function write({ number, scalar, message }: Field, value: unknown, writer: ProtobufWriter): void {
  if (message !== "") {
    const begin = writer.begin(number);
    encode(message, value as Draft<typeof message>, writer);
    writer.end(begin);
  } else if (scalar === "bytes") writer.bytes(number, value as Buffer);
  else if (scalar === "string") writer.text(number, value as string);
  else if (scalar === "bool") writer.boolean(number, value as boolean);
  else if (scalar === "int64" || scalar === "uint64") {
    const bits = BigInt.asUintN(64, value as bigint);
    writer.int64(number, Number(bits >> 32n), Number(bits & 0xffffffffn));
  } else writer.number(number, value as number);
}

/**
 * The maximum message nesting depth. Each nested transaction adds two levels, and the innermost operations
 * add a few more.
 */
export const depthMax: number = 2 * limits.etcdOperationsMax + 8;
