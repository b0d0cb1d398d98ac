import { type RdbInput, readLength, type Steps } from "./input.ts";

/** Skips data written by a Redis module, and returns the name of the module's type. */
export function* skipModule(input: RdbInput): Steps<string> {
  while (!input.hasBytes(9)) yield;
  const name = moduleName(input);
  yield* skipLengths(input, 1);
  yield* skipModuleParts(input, `a value of the module ${name}`);
  return name;
}

/** Skips the metadata that modules have attached to a key: for each class, a 4-byte ID and module data. */
export function* skipKeyMetadata(input: RdbInput): Steps {
  for (let left = yield* readLength(input); left > 0; left--) {
    yield* skipBytes(input, 4);
    yield* skipModuleParts(input, "the metadata of a key");
  }
}

/** Skips Valkey's record of a slot migration: the name of the job, and its ranges of slots. */
export function* skipSlotImport(input: RdbInput): Steps {
  yield* skipTexts(input, 1);
  yield* skipLengths(input, 2 * (yield* readLength(input)));
}

/**
 * Skips an array of Redis 8.8: the element count, an optional insert position, and for each element its index,
 * a tag and the value. Tags 1 and 2 mark 8-byte numbers, 0 and 3 strings.
 */
export function* skipArray(input: RdbInput): Steps {
  const count = yield* readLength(input);
  if ((yield* readLength(input)) !== 0) yield* skipLengths(input, 1);
  for (let i = 0; i < count; i++) {
    yield* skipLengths(input, 1);
    const tag = yield* readLength(input);
    if (tag > 3) input.refuse(`an array element with the unknown tag ${tag}`);
    yield* tag === 1 || tag === 2 ? skipBytes(input, 8) : skipTexts(input, 1);
  }
}

/**
 * Skips the state of XADD IDMP at the end of a stream: two settings, the idempotent IDs of each producer with
 * their entry IDs, and two counters. Returns whether there were any IDs.
 */
export function* skipIdempotentIds(input: RdbInput): Steps<boolean> {
  let hasIds = false;
  yield* skipLengths(input, 2);
  for (let producers = yield* readLength(input); producers > 0; producers--) {
    yield* skipTexts(input, 1);
    for (let ids = yield* readLength(input); ids > 0; ids--) {
      hasIds = true;
      yield* skipTexts(input, 1);
      yield* skipLengths(input, 2);
    }
  }
  yield* skipLengths(input, 2);
  return hasIds;
}

/** Skips tagged module data up to its end marker. `where` names the data in an error. */
function* skipModuleParts(input: RdbInput, where: string): Steps {
  for (;;) {
    const part = yield* readLength(input);
    if (part === 0) return;
    if (part <= 2) yield* skipLengths(input, 1);
    else if (part <= 4) yield* skipBytes(input, part === 3 ? 4 : 8);
    else if (part === 5) yield* skipTexts(input, 1);
    else input.refuse(`a part of the unknown kind ${part} in ${where}`);
  }
}

/** Decodes the type name from a 64-bit module ID: nine 6-bit characters, followed by a 10-bit version. */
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
