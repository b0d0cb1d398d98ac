import { limits } from "../base/limits.ts";
import { type RdbInput, readLength, type Steps } from "./input.ts";
import type { Output } from "./output.ts";
import { valueTypes } from "./value.ts";

/** Copies a stream as it is. Of one that is too large, only the beginning is kept: more than limits.dumpBytesMax. */
export function* copyStream(input: RdbInput, type: number, whole: Output): Steps {
  const is2 = type !== valueTypes.stream;
  const is3 = type === valueTypes.stream3;
  // Entries are listpacks, each behind the id of its first entry.
  yield* copyTexts(input, whole, 2 * (yield* copyLength(input, whole)));
  // Number of entries, last id; since the second form first id, highest deleted id, and how many entries were ever added.
  yield* copyLengths(input, whole, is2 ? 8 : 3);
  const groups = yield* copyLength(input, whole);
  for (let group = 0; group < groups; group++) {
    yield* copyTexts(input, whole, 1);
    // The last id that was handed out, and how many entries were.
    yield* copyLengths(input, whole, is2 ? 3 : 2);
    const pending = yield* copyLength(input, whole);
    for (let i = 0; i < pending; i++) {
      yield* copyBytes(input, whole, idBytes + timeBytes);
      yield* copyLengths(input, whole, 1);
    }
    const consumers = yield* copyLength(input, whole);
    for (let i = 0; i < consumers; i++) {
      yield* copyTexts(input, whole, 1);
      yield* copyBytes(input, whole, is3 ? 2 * timeBytes : timeBytes);
      const own = yield* copyLength(input, whole);
      for (let id = 0; id < own; id++) yield* copyBytes(input, whole, idBytes);
    }
  }
}

const idBytes = 16;
const timeBytes = 8;

/** Reads over what a module has written, and returns the name of its type. */
export function* skipModule(input: RdbInput): Steps<string> {
  while (!input.hasBytes(9)) yield;
  const name = moduleName(input);
  yield* skipLengths(input, 1);
  for (;;) {
    const part = yield* readLength(input);
    if (part === 0) return name;
    if (part <= 2) yield* skipLengths(input, 1);
    else if (part <= 4) yield* skipBytes(input, part === 3 ? 4 : 8);
    else if (part === 5) yield* skipTexts(input, 1);
    else input.refuse(`a part of the unknown kind ${part} in a value of the module ${name}`);
  }
}

/** Nine characters of 6 bits, above 10 bits for a version, all in a length of 64 bits. */
function moduleName({ bytes, at }: RdbInput): string {
  let name = "";
  for (let bit = 0; bit < 54; bit += 6) {
    const byte = at + 1 + (bit >>> 3);
    const bits = ((bytes[byte]! << 8) | bytes[byte + 1]!) >>> (10 - (bit & 7));
    name += nameCharacters.charAt(bits & 63);
  }
  return name;
}

const nameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

function* skipTexts(input: RdbInput, count: number): Steps {
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(1)) yield;
    input.skipText();
  }
}

function* skipLengths(input: RdbInput, count: number): Steps {
  for (let i = 0; i < count; i++) yield* readLength(input);
}

function* skipBytes(input: RdbInput, count: number): Steps {
  while (!input.hasBytes(count)) yield;
  input.at += count;
}

/** Keeps what was read from `from` on. */
function keep({ bytes, at }: RdbInput, whole: Output, from: number): void {
  if (whole.end <= limits.dumpBytesMax) whole.raw(bytes, from, at);
}

function* copyTexts(input: RdbInput, whole: Output, count: number): Steps {
  for (let i = 0; i < count; i++) {
    while (!input.hasTexts(1)) yield;
    const { at } = input;
    input.skipText();
    keep(input, whole, at);
  }
}

function* copyLength(input: RdbInput, whole: Output): Steps<number> {
  while (!input.hasLength()) yield;
  const { at } = input;
  const length = input.length();
  keep(input, whole, at);
  return length;
}

function* copyLengths(input: RdbInput, whole: Output, count: number): Steps {
  for (let i = 0; i < count; i++) yield* copyLength(input, whole);
}

function* copyBytes(input: RdbInput, whole: Output, count: number): Steps {
  while (!input.hasBytes(count)) yield;
  const { at } = input;
  input.at += count;
  keep(input, whole, at);
}
