import { type RdbInput, readLength, type Steps } from "./input.ts";

/** Skips data written by a Redis module, and returns the name of the module's type. */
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
