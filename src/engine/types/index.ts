import type { Arena } from "../storage/memory/arena.ts";
import { type Kind, kindAt, kindOf, kinds, savedTreeBytes, treeBit } from "../storage/trees/head.ts";
import { bloomType } from "./bloom.ts";
import { hashType, listType, setType, sortedSetType } from "./collections.ts";
import { jsonType } from "./json.ts";
import { streamType } from "./stream.ts";
import { chunkedStringType, stringType } from "./string.ts";
import type { TextFormat, ValueType } from "./value-type.ts";

/** The definition of each kind of value. */
export const typesByKind: Readonly<Record<Kind, ValueType>> = {
  [kinds.string]: stringType,
  [kinds.list]: listType,
  [kinds.set]: setType,
  [kinds.hash]: hashType,
  [kinds.zset]: sortedSetType,
  [kinds.stream]: streamType,
  [kinds.chunked]: chunkedStringType,
  [kinds.json]: jsonType,
  [kinds.bloom]: bloomType,
};

/** Returns the definition of the value in a record. */
export function valueTypeOf(arena: Arena, handle: number): ValueType {
  return typesByKind[kindOf(arena, handle)];
}

/** Returns the kind that `typeOf` reports for the type with this name, in any case; -1 if there is no such type. */
export function kindNamed(name: string): Kind | -1 {
  const wanted = name.toLowerCase();
  return Object.values(kinds).find((kind) => typesByKind[kind].name.toLowerCase() === wanted) ?? -1;
}

/** Returns how values of a kind are converted to text; undefined if they need no conversion or have no text. */
export function textFormatOf(kind: Kind): TextFormat | undefined {
  const { text } = typesByKind[kind];
  return typeof text === "string" ? undefined : text;
}

/** Whether watches deliver a value for keys of the type with this name. */
export function hasText(typeName: string): boolean {
  return namesWithText.includes(typeName);
}

const namesWithText: readonly string[] = Object.values(typesByKind)
  .filter(({ text }) => text !== "none")
  .map(({ name }) => name);

/** Whether a number from a snapshot or another shard is a kind that this release knows. */
export function isKind(kind: number): kind is Kind {
  return kind in typesByKind;
}

/** Whether bytes[from, to) from a snapshot or another shard are valid for a record that has `collectionFlag`. */
export function isSavedValue(bytes: Buffer, from: number, to: number): boolean {
  const kind = kindAt(bytes, from);
  if (kind === kinds.string || !isKind(kind)) return false;
  const { contiguous, tree } = typesByKind[kind];
  if ((bytes[from]! & treeBit) !== 0) return tree !== undefined && to - from === savedTreeBytes(kind);
  return contiguous?.isValid(bytes, from, to) === true;
}
