import { limits } from "../../base/limits.ts";
import { budget, spend, spendBytes, spendExtra } from "../budget.ts";
import { fail } from "../error.ts";
import { typeOf } from "../kinds.ts";
import { formatGeneral, textOfNumber } from "../numbers/format.ts";
import { StringBuilder } from "../string-builder.ts";
import { Table } from "../table.ts";
import { Userdata, type Value } from "../value.ts";
import { arrayMark, type JsonSettings } from "./json-settings.ts";

const named: ReadonlyMap<string, string> = new Map([
  ['"', '\\"'],
  ["\\", "\\\\"],
  ["/", "\\/"],
  ["\b", "\\b"],
  ["\f", "\\f"],
  ["\n", "\\n"],
  ["\r", "\\r"],
  ["\t", "\\t"],
]);

// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON wants them escaped
const escaped = /["\\/\x00-\x1f\x7f]/;
const allEscaped = new RegExp(escaped, "g");

function escaping([character]: RegExpExecArray): string {
  spend(50);
  return named.get(character) ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

function cannot(type: string, reason: string): never {
  fail(`Cannot serialise ${type}: ${reason}`);
}

/** A table that is being encoded. */
interface OpenTable {
  readonly table: Table;
  /** Array length, or 0 if the table is encoded as an object. */
  readonly size: number;
  /** Number of entries written or in progress. */
  count: number;
  /** Table slot at which the search for an object's next entry starts. */
  slot: number;
}

/** Implements `cjson.encode`. Nested tables use an explicit stack rather than recursion. */
export class JsonWriter {
  readonly #settings: JsonSettings;
  readonly #text = new StringBuilder();
  readonly #open: OpenTable[] = [];

  constructor(settings: JsonSettings) {
    this.#settings = settings;
  }

  write(value: Value): string {
    this.#begin(value);
    for (let open = this.#open.at(-1); open !== undefined; open = this.#open.at(-1)) {
      if (open.size > 0 ? this.#beginItem(open) : this.#beginField(open)) continue;
      this.#text.add(open.size > 0 ? "]" : "}");
      this.#open.pop();
    }
    return this.#text.finish();
  }

  /** Writes a scalar value, or the opening bracket of a table. */
  #begin(value: Value): void {
    spend(40);
    spendExtra(170);
    if (typeof value === "string") this.#addQuoted(value);
    else if (typeof value === "number") this.#text.add(this.#textOfNumber(value));
    else if (typeof value === "boolean") this.#text.add(String(value));
    else if (value === undefined || value instanceof Userdata) this.#text.add("null");
    else if (value instanceof Table) this.#beginTable(value);
    else cannot(typeOf(value), "type not supported");
  }

  #beginTable(table: Table): void {
    const depth = this.#open.length;
    if (depth >= Math.min(this.#settings.encodeMaxDepth, limits.scriptJsonDepthMax))
      fail(`Cannot serialise, excessive nesting (${depth + 1})`);
    const mark = budget.rules.hasExtendedApi ? table.meta?.get(arrayMark) : undefined;
    const isMarked = mark !== undefined && mark !== false;
    const size = isMarked ? table.length : this.#arraySize(table);
    if (isMarked && size === 0) {
      this.#text.add("[]");
      return;
    }
    this.#text.add(size > 0 ? "[" : "{");
    this.#open.push({ table, size, count: 0, slot: 0 });
  }

  /** Starts writing the next array item. Returns false if there is none. */
  #beginItem(open: OpenTable): boolean {
    if (open.count === open.size) return false;
    if (open.count++ > 0) this.#text.add(",");
    this.#begin(open.table.get(open.count));
    return true;
  }

  /** Starts writing the next object field. Returns false if there is none. */
  #beginField(open: OpenTable): boolean {
    const { table } = open;
    const at = table.entryFrom(open.slot);
    if (at < 0) return false;
    open.slot = at + 1;
    if (open.count++ > 0) this.#text.add(",");
    const key = table.keyAt(at);
    if (typeof key === "string") this.#addQuoted(key);
    else if (typeof key === "number") this.#text.add(`"${this.#textOfNumber(key)}"`);
    else cannot(typeOf(key), "table key must be a number or string");
    this.#text.add(":");
    this.#begin(table.valueAt(at));
    return true;
  }

  #addQuoted(text: string): void {
    spendBytes(4 * text.length);
    if (!escaped.test(text)) {
      this.#text.add(`"${text}"`);
      return;
    }
    this.#text.add('"');
    this.#text.addReplaced(text, allEscaped, escaping);
    this.#text.add('"');
  }

  #textOfNumber(number: number): string {
    const { encodeNumberPrecision: digits, encodeInvalidNumbers } = this.#settings;
    if (Number.isFinite(number)) return digits === 14 ? textOfNumber(number) : formatGeneral(number, digits);
    if (encodeInvalidNumbers === "off") cannot("number", "must not be NaN or Inf");
    if (encodeInvalidNumbers === "null") return "null";
    return Number.isNaN(number) ? "nan" : number > 0 ? "inf" : "-inf";
  }

  /**
   * Returns the length to encode the table with as an array (its largest key), or 0 to encode it as an
   * object.
   */
  #arraySize(table: Table): number {
    let [most, count] = [0, 0];
    for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1)) {
      const key = table.keyAt(at);
      if (typeof key !== "number" || !Number.isInteger(key) || key < 1) return 0;
      if (key > most) most = key;
      count++;
    }
    const { sparseRatio, sparseSafe, sparseConvert } = this.#settings;
    if (sparseRatio === 0 || most <= count * sparseRatio || most <= sparseSafe) return most;
    return sparseConvert ? 0 : cannot("table", "excessively sparse array");
  }
}
