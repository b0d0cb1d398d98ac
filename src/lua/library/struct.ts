import { allocate, spend, spendBytes, spendExtra } from "../budget.ts";
import { badArgument, fail } from "../error.ts";
import { StringBuilder, substring } from "../string-builder.ts";
import type { Value } from "../value.ts";
import { integerAt, numberAt, textAt } from "./arguments.ts";
import { bytesOfFloat, bytesOfInteger, floatFrom, integerFrom } from "./bytes.ts";

/** One item of a struct format string: its type character, size and byte order. */
interface Option {
  readonly type: string;
  readonly size: number;
  readonly isLittle: boolean;
}

const sizes: ReadonlyMap<string, number> = new Map([
  ...["b", "B", "x"].map((type) => [type, 1] as const),
  ...["h", "H"].map((type) => [type, 2] as const),
  ...["l", "L", "T", "d"].map((type) => [type, 8] as const),
  ["f", 4],
]);
const integerBytesMax = 32;
const signed: ReadonlySet<string> = new Set(["b", "h", "l", "i"]);

/**
 * Parses a format string and calls `visit` for each item. `visit` returns the number of bytes that the item
 * occupied.
 */
function eachOption(format: string, name: string, visit: (option: Option) => number): void {
  let [isLittle, align, at] = [true, 1, 0];
  for (const [, type = "", digits = ""] of format.matchAll(/(.)(\d*)/gs)) {
    spend(250);
    spendExtra(4 * digits.length);
    const count = digits === "" ? undefined : Number(digits);
    if (type === "<" || type === ">") isLittle = type === "<";
    else if (type === "!") {
      align = count ?? 8;
      if (align === 0 || (align & (align - 1)) !== 0) fail(`alignment ${align} is not a power of 2`);
    } else if (type !== " ") {
      const size = sizeOf(type, count, name);
      const step = "csx".includes(type) ? 1 : Math.min(size, align);
      for (; step > 1 && at % step !== 0; at++) {
        spendExtra(10);
        visit({ type: "x", size: 1, isLittle });
      }
      at += visit({ type, size, isLittle });
    }
  }
}

function sizeOf(type: string, count: number | undefined, name: string): number {
  if (type === "i" || type === "I") {
    const size = count ?? 4;
    if (size > integerBytesMax) fail(`integral size ${size} is larger than limit of ${integerBytesMax}`);
    return size;
  }
  if (type === "c") return count ?? 1;
  if (type === "s") return 0;
  return sizes.get(type) ?? badArgument(1, name, `invalid format option '${type}'`);
}

function pack(...given: Value[]): string {
  // Append nil, so that the error for the first missing argument says "got nil" instead of "got no value".
  const args = [...given, undefined];
  const text = new StringBuilder();
  let index = 0;
  eachOption(textAt(args, 0, "pack"), "pack", ({ type, size, isLittle }) => {
    const before = text.length;
    if (type === "x") text.add("\0");
    else if (type === "s") text.add(`${textAt(args, ++index, "pack")}\0`);
    else if (type === "c") {
      const value = textAt(args, ++index, "pack");
      if (value.length < size) badArgument(index + 2, "pack", "string too short");
      text.add(size === 0 ? value : value.slice(0, size));
    } else if (type === "f" || type === "d") {
      text.add(bytesOfFloat(numberAt(args, ++index, "pack"), size, isLittle));
    } else text.add(bytesOfInteger(Math.trunc(numberAt(args, ++index, "pack")), size, isLittle));
    return text.length - before;
  });
  return text.finish();
}

function unpack(...args: Value[]): Value[] {
  const format = textAt(args, 0, "unpack");
  const text = textAt(args, 1, "unpack");
  let at = integerAt(args, 2, "unpack", 1) - 1;
  if (at < 0) badArgument(3, "unpack", "offset must be 1 or greater");
  const values: Value[] = [];
  eachOption(format, "unpack", ({ type, size: given, isLittle }) => {
    let size = given;
    if (type === "s") {
      size = text.indexOf("\0", at) + 1 - at;
      if (size <= 0) {
        spendExtra(text.length >>> 4);
        fail("unfinished string in data");
      }
    } else if (type === "c" && given === 0) {
      const counted = values.pop();
      if (typeof counted !== "number") fail("format 'c0' needs a previous size");
      size = counted;
    }
    if (!(at + size <= text.length && size >= 0)) badArgument(2, "unpack", "data string too short");
    spendBytes(size);
    if (type === "c" || type === "s")
      values.push(substring(text, at, type === "s" ? at + size - 1 : at + size));
    else if (type === "f" || type === "d") values.push(floatFrom(text, at, size, isLittle));
    else if (type !== "x") values.push(integerFrom(text, at, size, signed.has(type), isLittle));
    at += size;
    return size;
  });
  allocate(16 * values.length);
  return [...values, at + 1];
}

function size(...args: Value[]): number {
  let total = 0;
  eachOption(textAt(args, 0, "size"), "size", ({ type, size: bytes }) => {
    const isOpen = type === "s" || (type === "c" && bytes === 0);
    if (isOpen) badArgument(1, "size", `option '${type === "s" ? "s" : "c0"}' has no fixed size`);
    total += bytes;
    return bytes;
  });
  return total;
}

export const structLibrary: Readonly<Record<string, Value>> = { pack, unpack, size };
