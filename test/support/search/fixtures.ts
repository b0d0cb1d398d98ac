import { documentHeadBytes, encodeDocument } from "../../../src/json/document.ts";
import type { Bytes, HashDocument, JsonDocument } from "../../../src/search/document.ts";
import type { Field, Schema } from "../../../src/search/schema.ts";
import { parseSchema } from "../../../src/search/syntax/schema.ts";

/** Returns the UTF-8 of a text as a string with one character per byte. */
export function utf8(text: string): string {
  return Buffer.from(text).toString("latin1");
}

/** Returns a FLOAT32 vector as a string with one character per byte. */
export function blob(...numbers: number[]): string {
  return Buffer.from(Float32Array.from(numbers).buffer).toString("latin1");
}

/** Parses the arguments of FT.CREATE after the name, which are separated by spaces. */
export function schemaOf(definition: string): Schema {
  return parseSchema(definition.split(" "));
}

/** Parses one field of a schema. It belongs to a JSON index if it begins with `$`. */
export function fieldOf<Type extends Field = Field>(definition: string): Type {
  return schemaOf(`ON ${definition.startsWith("$") ? "JSON" : "HASH"} SCHEMA ${definition}`)
    .fields[0] as Type;
}

/** Returns a hash whose names and values are unaligned, and have other bytes on both sides. */
export function hashOf(fields: Readonly<Record<string, string>>): HashDocument {
  const range = (text: string): Bytes => ({
    bytes: Buffer.from(`9${text}9`, "latin1"),
    from: 1,
    to: text.length + 1,
  });
  return {
    keyType: "HASH",
    get: (name) => (Object.hasOwn(fields, name) ? range(fields[name]!) : undefined),
    forEach(visit) {
      for (const [name, value] of Object.entries(fields)) visit(range(name), range(value));
    },
  };
}

export function jsonOf(text: string): JsonDocument {
  const bytes = Buffer.from(text);
  return { keyType: "JSON", bytes: encodeDocument(bytes, 0, bytes.length), root: documentHeadBytes };
}
