import { limits } from "../../base/limits.ts";
import { spend } from "../budget.ts";
import { fail } from "../error.ts";
import { Table } from "../table.ts";
import type { Userdata, Value } from "../value.ts";
import type { JsonSettings } from "./json-settings.ts";
import { JsonTokens } from "./json-tokens.ts";

/** An array or object whose entries are being read. */
interface Container {
  readonly entries: Value[] | Table;
  /** The key of the object's value that is being read. */
  key: Value;
}

/**
 * cjson.decode: reads JSON as lua-cjson does, with its errors. `nothing` stands for null. Open arrays and objects are kept in a list,
 * so their depth does not depend on the native stack.
 */
export class JsonReader {
  readonly #text: string;
  readonly #tokens: JsonTokens;
  readonly #depthMax: number;
  readonly #open: Container[] = [];

  constructor(text: string, { decodeMaxDepth, decodeInvalidNumbers }: JsonSettings, nothing: Userdata) {
    this.#text = text;
    this.#tokens = new JsonTokens(text, decodeInvalidNumbers, nothing);
    this.#depthMax = Math.min(decodeMaxDepth, limits.scriptJsonDepthMax);
  }

  read(): Value {
    const text = this.#text;
    if (text.length >= 2 && (text[0] === "\0" || text[1] === "\0"))
      fail("JSON parser does not support UTF-16 or UTF-32");
    const value = this.#readValue();
    if (this.#tokens.next() !== "T_END") this.#fail("the end");
    return value;
  }

  #readValue(): Value {
    const open = this.#open;
    this.#tokens.next();
    for (;;) {
      // No JSON value is nil, so undefined means that an entry of the innermost container begins at the current token.
      let value = this.#begin();
      while (value !== undefined) {
        if (open.length === 0) return value;
        value = this.#add(open[open.length - 1]!, value);
      }
    }
  }

  /** Returns the value at the current token, unless that opens a container with entries. */
  #begin(): Value {
    const tokens = this.#tokens;
    switch (tokens.type) {
      case "T_STRING":
      case "T_NUMBER":
      case "T_BOOLEAN":
      case "T_NULL":
        return tokens.value;
      case "T_OBJ_BEGIN": {
        const container = this.#descend(new Table());
        if (tokens.next() === "T_OBJ_END") return this.#close();
        this.#readKey(container);
        return undefined;
      }
      case "T_ARR_BEGIN":
        this.#descend([]);
        return tokens.next() === "T_ARR_END" ? this.#close() : undefined;
      default:
        return this.#fail("value");
    }
  }

  /** Adds a value to a container. Returns the container's table if it ends here; otherwise moves to its next value. */
  #add(container: Container, value: Value): Table | undefined {
    const { entries } = container;
    if (entries instanceof Table) {
      entries.set(container.key, value);
      if (!this.#hasMoreEntries("T_OBJ_END", "comma or object end")) return this.#close();
      this.#tokens.next();
      this.#readKey(container);
    } else {
      entries.push(value);
      if (!this.#hasMoreEntries("T_ARR_END", "comma or array end")) return this.#close();
      this.#tokens.next();
    }
    return undefined;
  }

  /** Reads the key at the current token, and moves to its value. */
  #readKey(container: Container): void {
    const tokens = this.#tokens;
    if (tokens.type !== "T_STRING") this.#fail("object key string");
    container.key = tokens.value;
    if (tokens.next() !== "T_COLON") this.#fail("colon");
    tokens.next();
  }

  #close(): Table {
    const { entries } = this.#open.pop()!;
    return entries instanceof Table ? entries : new Table(entries);
  }

  /** Reads the next token. Returns true for a comma and false for the closing token `end`. */
  #hasMoreEntries(end: string, expected: string): boolean {
    const type = this.#tokens.next();
    if (type !== "T_COMMA" && type !== end) this.#fail(expected);
    return type === "T_COMMA";
  }

  #descend(entries: Value[] | Table): Container {
    spend(60);
    const container = { entries, key: undefined };
    const depth = this.#open.push(container);
    if (depth > this.#depthMax)
      fail(`Found too many nested data structures (${depth}) at character ${this.#tokens.at}`);
    return container;
  }

  #fail(expected: string): never {
    fail(`Expected ${expected} but found ${this.#tokens.type} at character ${this.#tokens.from + 1}`);
  }
}
