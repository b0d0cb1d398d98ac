import type { Globals } from "./code/function-writer.ts";
import { fail } from "./error.ts";
import { baseLibrary, osLibrary } from "./library/base.ts";
import { bitLibrary } from "./library/bit.ts";
import { coroutineLibrary } from "./library/coroutine.ts";
import { jsonLibrary } from "./library/json.ts";
import { loadFunctions } from "./library/load.ts";
import { mathLibrary } from "./library/math.ts";
import { msgpackLibrary } from "./library/msgpack.ts";
import { stringLibrary } from "./library/string.ts";
import { structLibrary } from "./library/struct.ts";
import { tableLibrary } from "./library/table.ts";
import type { Rules } from "./rules.ts";
import { unknownGlobal } from "./run/access.ts";
import { stringMeta, strings } from "./run/strings.ts";
import { Table } from "./table.ts";
import type { Value } from "./value.ts";

fill(strings, stringLibrary);
strings.isReadonly = true;
stringMeta.isReadonly = true;

const libraries: Readonly<Record<string, Table>> = {
  string: strings,
  table: library(tableLibrary),
  math: library(mathLibrary),
  os: library(osLibrary),
  coroutine: library(coroutineLibrary),
  bit: library(bitLibrary),
  struct: library(structLibrary),
};

/**
 * Creates the global table for scripts: the Lua standard library, the libraries that Redis adds, and the
 * entries of `more`.
 */
export function makeGlobals(rules: Rules, more: Readonly<Record<string, Value>>): Table {
  const globals = makeOnlyGlobals(baseLibrary);
  const both: Globals = [globals, globals];
  fill(globals, {
    ...libraries,
    cjson: library(jsonLibrary(rules)),
    cmsgpack: library(msgpackLibrary),
    ...loadFunctions(both),
    ...more,
    _G: globals,
  });
  return globals;
}

/** Creates a global table that contains only `entries`. Reading any other global is an error, as in Redis. */
export function makeOnlyGlobals(entries: Readonly<Record<string, Value>>): Table {
  const globals = library(entries);
  globals.meta = library({ __index: (...args) => unknownGlobal(nameOfGlobal(args[1])) });
  return globals;
}

function nameOfGlobal(key: Value): string {
  if (typeof key === "string" || typeof key === "number") return String(key);
  return fail("Second argument to luaProtectedTableError must be a string or number", 0);
}

/** Creates a table that is read-only for scripts. */
export function library(entries: Readonly<Record<string, Value>>): Table {
  const table = new Table();
  fill(table, entries);
  table.isReadonly = true;
  return table;
}

function fill(table: Table, entries: Readonly<Record<string, Value>>): void {
  for (const [name, value] of Object.entries(entries)) table.set(name, value);
}
