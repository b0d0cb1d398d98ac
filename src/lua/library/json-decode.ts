import { limits } from "../../base/limits.ts";
import { allocate, spend } from "../budget.ts";
import { fail } from "../error.ts";
import { Table } from "../table.ts";
import type { Userdata, Value } from "../value.ts";
import { arrayMark, type JsonSettings } from "./json-settings.ts";
import { JsonTokens } from "./json-tokens.ts";

const arrayMetatable: Table = Table.of({ [arrayMark]: true });
arrayMetatable.isReadonly = true;

/** A JSON array or object that is being parsed. */
interface Container {
  readonly entries: Value[] | Table;
  /** For an object, the key whose value is being parsed. */
  key: Value;
}

/**
 * Implements `cjson.decode`, with the same behavior and errors as lua-cjson. JSON null decodes to the
 * constructor argument `nothing`. Nesting uses an explicit stack rather than recursion.
 */
export class JsonReader {
  readonly #text: string;
  readonly #tokens: JsonTokens;
  readonly #depthMax: number;
  readonly #marksArrays: boolean;
  readonly #open: Container[] = [];

  constructor(
    text: string,
    { decodeMaxDepth, decodeInvalidNumbers, marksArrays }: JsonSettings,
    nothing: Userdata,
  ) {
    this.#text = text;
    this.#marksArrays = marksArrays;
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
      // JSON never decodes to nil, so undefined means that the innermost array or object has another entry to
      // parse.
      let value = this.#begin();
      while (value !== undefined) {
        if (open.length === 0) return value;
        value = this.#add(open[open.length - 1]!, value);
      }
    }
  }

  /**
   * Parses the value at the current token. For a non-empty array or object, opens it and returns undefined.
   */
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

  /**
   * Adds a value to an array or object. Returns the finished table if this was the last entry; otherwise
   * advances to the next value and returns undefined.
   */
  #add(container: Container, value: Value): Table | undefined {
    const { entries } = container;
    if (entries instanceof Table) {
      entries.set(container.key, value);
      if (!this.#hasMoreEntries("T_OBJ_END", "comma or object end")) return this.#close();
      this.#tokens.next();
      this.#readKey(container);
    } else {
      allocate(8);
      entries.push(value);
      if (!this.#hasMoreEntries("T_ARR_END", "comma or array end")) return this.#close();
      this.#tokens.next();
    }
    return undefined;
  }

  /** Parses an object key and its colon, and advances to the value. */
  #readKey(container: Container): void {
    const tokens = this.#tokens;
    if (tokens.type !== "T_STRING") this.#fail("object key string");
    container.key = tokens.value;
    if (tokens.next() !== "T_COLON") this.#fail("colon");
    tokens.next();
  }

  #close(): Table {
    const { entries } = this.#open.pop()!;
    if (entries instanceof Table) return entries;
    const array = new Table(entries);
    if (this.#marksArrays) array.meta = arrayMetatable;
    return array;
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
