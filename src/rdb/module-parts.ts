import { viewOf } from "../base/words.ts";
import { type RdbInput, readLength, type Steps, skipLongText } from "./input.ts";
import { skipBytes, skipTexts } from "./skip-value.ts";

/**
 * The data of a Redis module is an ID followed by parts, each of which starts with its kind. The ID is a 64-bit
 * length: nine 6-bit characters of the type's name, and a 10-bit version.
 */
export const partKinds = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

const idBytes = 9;
const nameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

export function* readModuleId(input: RdbInput): Steps<{ name: string; version: number }> {
  while (!input.hasBytes(idBytes)) yield;
  const id = viewOf(input.bytes).getBigUint64(input.at + 1);
  input.length();
  let name = "";
  for (let shift = 58n; shift >= 10n; shift -= 6n) name += nameCharacters.charAt(Number((id >> shift) & 63n));
  return { name, version: Number(id & 1023n) };
}

/** Encodes the ID of a module type. */
export function moduleId(name: string, version: number): Buffer {
  let id = 0n;
  for (const character of name) id = (id << 6n) | BigInt(nameCharacters.indexOf(character));
  const bytes = Buffer.alloc(idBytes);
  bytes[0] = 0x81;
  viewOf(bytes).setBigUint64(1, (id << 10n) | BigInt(version));
  return bytes;
}

/** Consumes the kind of the next part, which must be `kind`. */
export function* enterPart(input: RdbInput, kind: number): Steps {
  const found = yield* readLength(input);
  if (found !== kind) input.refuse(`a module's part of the kind ${found} instead of ${kind}`);
}

/**
 * Skips the data that a module has saved outside keys. Returns the name of the module's type, or undefined if the
 * record is empty. RediSearch, for example, saves its number of indexes even if that is 0.
 */
export function* skipModule(input: RdbInput): Steps<string | undefined> {
  const { name } = yield* readModuleId(input);
  // The first part says whether the record precedes or follows the keys.
  yield* enterPart(input, partKinds.unsigned);
  yield* readLength(input);
  return (yield* skipModuleParts(input, `the data of the module ${name}`)) ? name : undefined;
}

/** Skips the metadata that modules have attached to a key: for each class, a 4-byte ID and module data. */
export function* skipKeyMetadata(input: RdbInput): Steps {
  for (let left = yield* readLength(input); left > 0; left--) {
    yield* skipBytes(input, 4);
    yield* skipModuleParts(input, "the metadata of a key");
  }
}

/**
 * Skips the remaining parts, including the end marker. Returns whether any is not the integer 0. `where` names the
 * data in an error.
 */
export function* skipModuleParts(input: RdbInput, where: string): Steps<boolean> {
  let hasData = false;
  for (;;) {
    const kind = yield* readLength(input);
    if (kind === partKinds.end) return hasData;
    if (kind <= partKinds.unsigned) {
      if ((yield* readLength(input)) === 0) continue;
    } else if (kind <= partKinds.double) yield* skipBytes(input, kind === partKinds.float ? 4 : 8);
    else if (kind !== partKinds.string) input.refuse(`a part of the unknown kind ${kind} in ${where}`);
    else if (!(yield* skipLongText(input))) yield* skipTexts(input, 1);
    hasData = true;
  }
}
