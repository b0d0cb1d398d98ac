import { formatDouble } from "../../src/base/math/double.ts";
import type { Location, Match, Path } from "./paths.ts";
import { areEqual, childrenOf, type Format, isNumber, print, type Value } from "./tree.ts";

/** A reply in RESP2, without the difference between simple and bulk strings. */
export type Expected = null | number | bigint | string | readonly Expected[];

/** The model throws this where a command must fail. */
export class Rejection extends Error {}

/** Returns the reply for one match, or undefined if the value has the wrong type. */
type Reader = (value: Value) => Expected | undefined;
/** Returns the new value and the reply for one match, or undefined if the value has the wrong type. */
type Updater = (value: Value) => readonly [Value, Expected] | undefined;

/**
 * The JSON commands on one key, implemented on a tree of JavaScript values. It shares no code with src/json. A
 * write handles its matches one after another. Values are immutable, so restoring `root` undoes a command.
 */
export class DocumentModel {
  /** Undefined if the key does not exist. */
  root: Value | undefined;

  get(paths: readonly Path[], format?: Format): Expected {
    if (this.root === undefined) return null;
    const isLegacy = paths.every((path) => path.isLegacy);
    const results = paths.map((path): [string, Value] => {
      const values = this.#select(path).map(({ value }) => value);
      if (isLegacy && values.length === 0) reject();
      return [path.text, isLegacy ? values[0]! : values];
    });
    return print(paths.length === 1 ? results[0]![1] : new Map(results), format);
  }

  mget(path: Path): Expected {
    const isMissing = this.root === undefined || (path.isLegacy && this.#select(path).length === 0);
    return isMissing ? null : this.get([path]);
  }

  type(path: Path): Expected {
    return this.root === undefined ? null : this.#read(path, typeName, null);
  }

  resp(path: Path): Expected {
    return this.root === undefined ? null : this.#read(path, respOf);
  }

  strlen(path: Path): Expected {
    return this.#measure(path, (value) => (typeof value === "string" ? Buffer.byteLength(value) : undefined));
  }

  arrlen(path: Path): Expected {
    return this.#measure(path, (value) => (Array.isArray(value) ? value.length : undefined));
  }

  objlen(path: Path): Expected {
    return this.#measure(path, (value) => (value instanceof Map ? value.size : undefined), null);
  }

  objkeys(path: Path): Expected {
    return this.#measure(path, (value) => (value instanceof Map ? [...value.keys()] : undefined), null);
  }

  arrindex(path: Path, wanted: Value, start = 0, end = 0): Expected {
    return this.#read(path, (array) => {
      if (!Array.isArray(array)) return undefined;
      const first = clamp(start, array.length);
      return array.slice(0, end || undefined).findIndex((value, i) => i >= first && areEqual(value, wanted));
    });
  }

  set(path: Path, value: Value, condition?: string): Expected {
    if (path.location?.length === 0) {
      if (condition === (this.root === undefined ? "XX" : "NX")) return null;
      this.#put([], value);
      return "OK";
    }
    if (this.root === undefined && condition === "XX") return null;
    const matches = this.#select(path);
    if (condition !== "NX" && matches.length > 0) {
      for (const { location } of outermost(matches)) this.#put(location, value);
      return "OK";
    }
    return condition === "XX" ? null : this.#add(path, value);
  }

  merge(path: Path, patch: Value): Expected {
    if (this.root === undefined) return this.set(path, patch);
    const matches = this.#select(path);
    if (matches.length === 0) return this.#add(path, patch);
    for (const { location } of matches.sort(innermostFirst))
      this.#put(location, merged(this.#at(location), patch));
    return "OK";
  }

  del(path: Path): Expected {
    if (this.root === undefined) return 0;
    const matches = outermost(this.#select(path)).sort(innermostFirst);
    for (const { location } of matches) this.#put(location, undefined);
    if (matches.length > 0 && this.root !== undefined && childrenOf(this.root).length === 0)
      this.root = undefined;
    return matches.length;
  }

  clear(path: Path): Expected {
    const isClearable = ({ value }: Match): boolean =>
      isNumber(value) ? Number(value) !== 0 : childrenOf(value).length > 0;
    const matches = outermost(this.#select(path).filter(isClearable));
    for (const { location, value } of matches)
      this.#put(location, isNumber(value) ? 0n : Array.isArray(value) ? [] : new Map());
    return matches.length;
  }

  toggle(path: Path): Expected {
    return this.#update(path, (value) =>
      typeof value === "boolean" ? [!value, path.isLegacy ? String(!value) : Number(!value)] : undefined,
    );
  }

  calculate(path: Path, operator: "+" | "*", operand: number | bigint): Expected {
    const reply = this.#update(path, (value) => {
      if (!isNumber(value)) return undefined;
      const result = calculated(value, operator, operand);
      return [result, print(result)];
    });
    return Array.isArray(reply) ? `[${reply.map(String)}]` : reply;
  }

  strappend(path: Path, suffix: string): Expected {
    return this.#update(path, (value) =>
      typeof value === "string" ? [value + suffix, Buffer.byteLength(value + suffix)] : undefined,
    );
  }

  arrappend(path: Path, values: readonly Value[]): Expected {
    return this.#update(path, (array) =>
      Array.isArray(array) ? withLength([...array, ...values]) : undefined,
    );
  }

  arrinsert(path: Path, index: number, values: readonly Value[]): Expected {
    return this.#shift(path, (array) =>
      Math.abs(index) > array.length ? reject() : withLength(array.toSpliced(index, 0, ...values)),
    );
  }

  arrpop(path: Path, index = -1): Expected {
    return this.#shift(path, (array) => {
      const at = clamp(index, array.length);
      return array.length === 0 ? [array, null] : [array.toSpliced(at, 1), print(array[at]!)];
    });
  }

  arrtrim(path: Path, start: number, stop: number): Expected {
    return this.#shift(path, (array) => withLength(array.slice(start, clamp(stop, array.length) + 1)));
  }

  #select(path: Path): Match[] {
    return this.root === undefined ? reject() : path.select(this.root);
  }

  /** `ifNoMatch` is the reply to a legacy path without a match. The default is an error. */
  #read(path: Path, read: Reader, ifNoMatch?: null): Expected {
    const replies = this.#select(path).map(({ value }) => read(value));
    if (!path.isLegacy) return replies.map((reply) => reply ?? null);
    const reply = replies.length === 0 ? ifNoMatch : replies[0];
    return reply === undefined ? reject() : reply;
  }

  #measure(path: Path, read: Reader, ifNoMatch?: null): Expected {
    return this.root === undefined && path.isLegacy ? null : this.#read(path, read, ifNoMatch);
  }

  #update(path: Path, update: Updater, order: (a: Match, b: Match) => number = () => 0): Expected {
    // The copies tell duplicate matches apart.
    const matches = this.#select(path).map((match) => ({ ...match }));
    const replies = new Map<Match, Expected>();
    for (const match of matches.toSorted(order)) {
      const result = update(this.#at(match.location)!);
      if (result === undefined) continue;
      this.#put(match.location, result[0]);
      replies.set(match, result[1]);
    }
    if (!path.isLegacy) return matches.map((match) => replies.get(match) ?? null);
    return replies.get(matches.findLast((match) => replies.has(match)) ?? reject())!;
  }

  /** Updates arrays in a way that moves their elements, which may be matches too. */
  #shift(path: Path, update: (array: Value[]) => readonly [Value, Expected]): Expected {
    return this.#update(path, (value) => (Array.isArray(value) ? update(value) : undefined), innermostFirst);
  }

  /** Adds the member that a path names, unless it exists. */
  #add({ location }: Path, value: Value): Expected {
    if (location === undefined) reject();
    if (this.#at(location) !== undefined) return null;
    if (typeof location.at(-1) === "number") reject();
    if (!(this.#at(location.slice(0, -1)) instanceof Map)) return null;
    this.#put(location, value);
    return "OK";
  }

  #at(location: Location): Value | undefined {
    return location.reduce(childAt, this.root);
  }

  /** Replaces, adds or, with undefined, removes a value. */
  #put(location: Location, value: Value | undefined): void {
    this.root = replaced(this.root, location, value);
  }
}

function reject(): never {
  throw new Rejection();
}

function childAt(parent: Value | undefined, key: string | number): Value | undefined {
  if (typeof key === "number") return Array.isArray(parent) ? parent.at(key) : undefined;
  return parent instanceof Map ? parent.get(key) : undefined;
}

function replaced(parent: Value | undefined, [key, ...rest]: Location, value?: Value): Value | undefined {
  if (key === undefined) return value;
  const child = replaced(childAt(parent, key), rest, value);
  if (Array.isArray(parent)) return parent.toSpliced(Number(key), 1, ...(child === undefined ? [] : [child]));
  const members = new Map(parent as Map<string, Value>);
  if (child === undefined) members.delete(String(key));
  else members.set(String(key), child);
  return members;
}

/** Removes duplicates, and matches within other matches. */
function outermost(matches: readonly Match[]): Match[] {
  const unique = new Map(matches.map((match) => [JSON.stringify(match.location), match]));
  return [...unique.values()].filter(
    ({ location }) => !location.some((_, length) => unique.has(JSON.stringify(location.slice(0, length)))),
  );
}

/** Orders matches so that changing one moves none of the later ones. */
function innermostFirst({ location: a }: Match, { location: b }: Match): number {
  const at = a.findIndex((key, i) => key !== b[i]);
  if (at < 0 || at >= b.length) return b.length - a.length;
  if (typeof a[at] === "number") return Number(b[at]) - a[at];
  return a[at]! < b[at]! ? -1 : 1;
}

/** The index of an element. A negative one counts from the end. */
function clamp(index: number, length: number): number {
  return index < 0 ? Math.max(0, length + index) : Math.min(index, length - 1);
}

function withLength(array: Value[]): [Value, Expected] {
  return [array, array.length];
}

/** JSON Merge Patch, RFC 7396. */
function merged(target: Value | undefined, patch: Value): Value {
  if (!(patch instanceof Map)) return patch;
  const members = new Map(target instanceof Map ? target : []);
  for (const [name, value] of patch) {
    if (value === null) members.delete(name);
    else members.set(name, merged(members.get(name), value));
  }
  return members;
}

function calculated(a: number | bigint, operator: "+" | "*", b: number | bigint): number | bigint {
  if (typeof a === "bigint" && typeof b === "bigint") {
    const exact = operator === "+" ? a + b : a * b;
    return BigInt.asIntN(64, exact) === exact ? exact : reject();
  }
  const double = operator === "+" ? Number(a) + Number(b) : Number(a) * Number(b);
  return Number.isFinite(double) ? double : reject();
}

function typeName(value: Value): string {
  if (value === null) return "null";
  if (typeof value === "bigint") return "integer";
  return Array.isArray(value) ? "array" : typeof value;
}

function respOf(value: Value): Expected {
  if (Array.isArray(value)) return ["[", ...value.map(respOf)];
  if (value instanceof Map) return ["{", ...[...value].flatMap(([name, child]) => [name, respOf(child)])];
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value === "number") return formatDouble(value);
  return typeof value === "boolean" ? String(value) : value;
}
