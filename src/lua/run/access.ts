import { spend } from "../budget.ts";
import { fail } from "../error.ts";
import { hashKey } from "../hash.ts";
import { one } from "../kinds.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { call, cannot, metamethod } from "./calls.ts";
import { run } from "./current.ts";
import { strings } from "./strings.ts";

/** Maximum length of an `__index` or `__newindex` chain. */
const tablesPassedMax = 100;
/** Steps (deterministic units of CPU cost) charged per table in an `__index` or `__newindex` chain. */
const stepsPerMeta = 50;

export function unknownGlobal(name: string): never {
  fail(`Script attempted to access nonexistent global variable '${name}'`);
}

export function protectedGlobal(_value: Value): never {
  fail("Attempt to modify a readonly table");
}

/** Returns `_G`, after updating its KEYS and ARGV for the running script. */
export function globalTable(globals: Table): Table {
  if (globals.get("KEYS") === undefined) return globals;
  globals.set("KEYS", run.KEYS);
  globals.set("ARGV", run.ARGV);
  return globals;
}

/**
 * Adds the keyed entries of a table constructor, given as alternating keys and values. Positional entries
 * take precedence over them.
 */
export function filled(table: Table, entries: readonly Value[]): Table {
  const { length } = table.list;
  for (let i = 0; i < entries.length; i += 2) {
    const key = entries[i];
    if (typeof key !== "number" || key > length || table.get(key) === undefined)
      rawSet(table, key, entries[i + 1]);
  }
  return table;
}

/** Pads a list with nil to `size` items, so that the table's array part gets that size. */
export function padded(list: Value[], size: number): Value[] {
  while (list.length < size) list.push(undefined);
  return list;
}

/** Evaluates `object.key`, where `hash` is the precomputed hash of `key`. */
export function field(object: Value, key: string, hash: number, name?: string): Value {
  if (object instanceof Table) {
    const value = object.getText(key, hash);
    if (value !== undefined || object.meta === undefined) return value;
  }
  return typeof object === "string" ? strings.getText(key, hash) : indexByMeta(object, key, name);
}

/** Evaluates `object[key]`, including `__index` metamethods. */
export function index(object: Value, key: Value, name?: string): Value {
  if (object instanceof Table) {
    const value = object.get(key);
    if (value !== undefined || object.meta === undefined) return value;
  }
  return typeof object === "string" ? strings.get(key) : indexByMeta(object, key, name);
}

function indexByMeta(first: Value, key: Value, name: string | undefined): Value {
  for (let object = first, passed = 0; ; passed++) {
    spend(stepsPerMeta);
    const handler = metamethod(object, "__index");
    if (handler === undefined)
      return object instanceof Table ? undefined : cannot("index", object, passed === 0 ? name : undefined);
    if (typeof handler === "function") return one(call(handler, object, key));
    if (passed === tablesPassedMax) fail("loop in gettable");
    const value = handler instanceof Table ? handler.get(key) : undefined;
    if (value !== undefined) return value;
    object = handler;
  }
}

/** Executes `object[key] = value`, including `__newindex` metamethods. */
export function setIndex(object: Value, key: Value, value: Value, name?: string): void {
  if (object instanceof Table && object.meta === undefined) rawSet(object, key, value);
  else setByMeta(object, key, value, name);
}

function setByMeta(first: Value, key: Value, value: Value, name: string | undefined): void {
  for (let object = first, passed = 0; passed <= tablesPassedMax; passed++) {
    if (!(object instanceof Table)) cannot("index", object, passed === 0 ? name : undefined);
    spend(stepsPerMeta);
    const handler: Value = object.get(key) === undefined ? metamethod(object, "__newindex") : undefined;
    if (handler === undefined) rawSet(object, key, value);
    else if (typeof handler === "function") call(handler, object, key, value);
    else {
      object = handler;
      continue;
    }
    return;
  }
  fail("loop in settable");
}

/**
 * Assigns a table field without metamethods, after checking that the table is writable and the key is valid.
 * `level` is the error level (see LuaError).
 */
export function rawSet(table: Table, key: Value, value: Value, level = 1): void {
  if (table.isReadonly) fail("Attempt to modify a readonly table", level);
  if (key === undefined) fail("table index is nil", level);
  if (Number.isNaN(key)) fail("table index is NaN", level);
  table.set(key, value);
}

/** Reads a string-keyed field without metamethods. Used by library functions. */
export function fieldOf(table: Table, key: string): Value {
  return table.getText(key, hashKey(key));
}
