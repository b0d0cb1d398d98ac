import { allocate, budget, spend, spendBytes, spendExtra } from "../budget.ts";
import { badArgument, fail } from "../error.ts";
import { rawSet } from "../run/access.ts";
import { StringBuilder, substring } from "../string-builder.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { integerAt, textAt } from "./arguments.ts";
import { bytesOfFloat, bytesOfInteger, floatFrom, integerFrom } from "./bytes.ts";

/** Maximum nesting depth when packing. Deeper tables are packed as nil, as in Redis. */
const depthMax = 16;
/** Maximum nesting depth when unpacking. */
const readDepthMax = 1_000;

/** Encodes a length or integer, prefixed with the type code of the smallest format that can hold it. */
function head(value: number, codes: readonly (readonly [code: number, size: number])[]): string {
  const [code, size] = codes.find(([, bytes]) => value < 256 ** bytes) ?? codes.at(-1)!;
  return String.fromCharCode(code) + bytesOfInteger(value, size);
}

const stringCodes = [
  [0xd9, 1],
  [0xda, 2],
  [0xdb, 4],
] as const;
const arrayCodes = [
  [0xdc, 2],
  [0xdd, 4],
] as const;
const mapCodes = [
  [0xde, 2],
  [0xdf, 4],
] as const;

function pack(text: StringBuilder, value: Value, depth: number): void {
  spend(40);
  spendExtra(40);
  if (typeof value === "string") {
    const { length } = value;
    spendBytes(length);
    text.add(length < 32 ? String.fromCharCode(0xa0 | length) : head(length, stringCodes));
    text.add(value);
  } else if (typeof value === "number") text.add(packNumber(value));
  else if (typeof value === "boolean") text.add(value ? "\xc3" : "\xc2");
  else if (value instanceof Table && depth < depthMax) packTable(text, value, depth + 1);
  else text.add("\xc0");
}

function packNumber(value: number): string {
  if (!Number.isInteger(value) || value >= 2 ** 63 || value < -(2 ** 63)) {
    const size = Math.fround(value) === value ? 4 : 8;
    return (size === 4 ? "\xca" : "\xcb") + bytesOfFloat(value, size);
  }
  if (value >= -32 && value < 128) return String.fromCharCode(value & 255);
  if (value > 0)
    return head(value, [
      [0xcc, 1],
      [0xcd, 2],
      [0xce, 4],
      [0xcf, 8],
    ]);
  const size = [1, 2, 4].find((bytes) => value >= -(2 ** (8 * bytes - 1))) ?? 8;
  return String.fromCharCode(0xd0 + Math.log2(size)) + bytesOfInteger(value, size);
}

function packTable(text: StringBuilder, table: Table, depth: number): void {
  let [most, count] = [0, 0];
  for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1), count++) {
    const key = table.keyAt(at);
    const isArrayIndex = typeof key === "number" && Number.isInteger(key) && key > 0;
    most = isArrayIndex ? Math.max(most, key) : Number.POSITIVE_INFINITY;
  }
  const isArray = most === count;
  if (count < 16) text.add(String.fromCharCode((isArray ? 0x90 : 0x80) | count));
  else text.add(head(count, isArray ? arrayCodes : mapCodes));
  // Pack arrays in index order. Log entries of release 0.1.0 must be replayed with slot order, which differs
  // for items in the table's hash part.
  if (isArray && budget.rules.iteratesRaw) {
    for (let key = 1; key <= count; key++) pack(text, table.get(key), depth);
    return;
  }
  for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1)) {
    if (!isArray) pack(text, table.keyAt(at), depth);
    pack(text, table.valueAt(at), depth);
  }
}

/** A MessagePack array or map that is being decoded. */
class Container {
  /** Number of elements still to read. A map's keys and values count separately. */
  left: number;
  readonly #entries: Value[] | Table;
  #key: Value;

  constructor(count: number, isMap: boolean) {
    this.left = isMap ? 2 * count : count;
    this.#entries = isMap ? new Table() : [];
  }

  add(value: Value): void {
    const entries = this.#entries;
    if (!(entries instanceof Table)) entries.push(value);
    else if (this.left % 2 === 0) this.#key = value;
    else rawSet(entries, this.#key, value, 0);
    this.left--;
  }

  finish(): Table {
    return this.#entries instanceof Table ? this.#entries : new Table(this.#entries);
  }
}

class Unpacker {
  at: number;
  readonly #text: string;

  constructor(text: string, at: number) {
    this.#text = text;
    this.at = at;
  }

  /** Decodes one value. Nested arrays and maps use an explicit stack rather than recursion. */
  read(): Value {
    const open: Container[] = [];
    for (;;) {
      spend(40);
      allocate(16);
      if (open.length >= readDepthMax) fail("stack overflow");
      const item = this.#readItem();
      if (item instanceof Container) open.push(item);
      else if (open.length === 0) return item;
      else open.at(-1)!.add(item);
      while (open.at(-1)!.left === 0) {
        const table = open.pop()!.finish();
        if (open.length === 0) return table;
        open.at(-1)!.add(table);
      }
    }
  }

  #readItem(): Value | Container {
    if (this.at >= this.#text.length) fail("Missing bytes in input.");
    const code = this.#text.charCodeAt(this.at++);
    if (code < 0x80) return code;
    if (code >= 0xe0) return code - 256;
    if (code < 0x90) return new Container(code & 15, true);
    if (code < 0xa0) return new Container(code & 15, false);
    if (code < 0xc0) return this.#string(code & 31);
    switch (code) {
      case 0xc0:
        return undefined;
      case 0xc2:
      case 0xc3:
        return code === 0xc3;
      case 0xca:
      case 0xcb: {
        const size = code === 0xca ? 4 : 8;
        return floatFrom(this.#text, this.#take(size), size);
      }
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#integer(1 << (code - 0xcc));
      // Redis also reads uint64 values as signed.
      case 0xcf:
        return this.#integer(8, true);
      case 0xd0:
      case 0xd1:
      case 0xd2:
      case 0xd3:
        return this.#integer(1 << (code - 0xd0), true);
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#string(this.#integer(1 << (code - 0xd9)));
      case 0xdc:
      case 0xdd:
        return new Container(this.#integer(code === 0xdc ? 2 : 4), false);
      case 0xde:
      case 0xdf:
        return new Container(this.#integer(code === 0xde ? 2 : 4), true);
      default:
        return fail("Bad data format in input.");
    }
  }

  #integer(size: number, isSigned = false): number {
    return integerFrom(this.#text, this.#take(size), size, isSigned);
  }

  /** Consumes the next `size` bytes and returns their start offset. */
  #take(size: number): number {
    if (this.at + size > this.#text.length) fail("Missing bytes in input.");
    this.at += size;
    return this.at - size;
  }

  #string(size: number): string {
    spendBytes(size);
    const at = this.#take(size);
    return substring(this.#text, at, at + size);
  }
}

/**
 * Unpacks up to `limit` values, or all if it is 0. With a limit, the first result is the offset to continue
 * from, or -1 at the end of the input.
 */
function unpackSome(text: string, limit: number, offset: number): Value[] {
  if (offset < 0 || limit < 0)
    fail(`Invalid request to unpack with offset of ${offset} and limit of ${text.length}.`);
  if (offset > text.length) fail(`Start offset ${offset} greater than input length ${text.length}.`);
  const unpacker = new Unpacker(text, offset);
  const values: Value[] = [];
  while (unpacker.at < text.length && (limit === 0 || values.length < limit)) values.push(unpacker.read());
  if (limit > 0) values.unshift(unpacker.at < text.length ? unpacker.at : -1);
  return values;
}

export const msgpackLibrary: Readonly<Record<string, Value>> = {
  pack: (...args) => {
    if (args.length === 0) badArgument(0, "pack", "MessagePack pack needs input.");
    const text = new StringBuilder();
    for (const value of args) pack(text, value, 0);
    return text.finish();
  },
  unpack: (...args) => unpackSome(textAt(args, 0, "unpack"), 0, 0),
  unpack_one: (...args) => unpackSome(textAt(args, 0, "unpack_one"), 1, integerAt(args, 1, "unpack_one", 0)),
  unpack_limit: (...args) => {
    const text = textAt(args, 0, "unpack_limit");
    return unpackSome(text, integerAt(args, 1, "unpack_limit"), integerAt(args, 2, "unpack_limit", 0));
  },
  _NAME: "cmsgpack",
  _VERSION: "lua-cmsgpack 0.4.0",
  _COPYRIGHT: "Copyright (C) 2012, Salvatore Sanfilippo",
  _DESCRIPTION: "MessagePack C implementation for Lua",
};
