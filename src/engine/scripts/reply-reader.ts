import { allocate, spendExtra, stringHeaderBytes } from "../../lua/budget.ts";
import { Table } from "../../lua/table.ts";
import type { Value } from "../../lua/value.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { readText } from "../../protocol/text-bytes.ts";
import { stepsPerConvertedElement } from "../costs.ts";

const CR = 13;
const none = Buffer.alloc(0);

/** Converts the reply to a command into a Lua value, as Redis documents under "Data type conversion". */
export class ReplyReader {
  #bytes: Buffer = none;
  #at = 0;

  /** Converts the single reply in the writer's buffer to a Lua value. */
  read({ buffer }: ReplyWriter): Value {
    this.#bytes = buffer;
    this.#at = 0;
    const value = this.#next();
    // Let the buffer of a long reply be freed.
    this.#bytes = none;
    return value;
  }

  #next(): Value {
    const bytes = this.#bytes;
    switch (String.fromCharCode(bytes[this.#at++]!)) {
      case ":":
        return this.#number();
      case "$":
        return this.#bulk();
      case "+":
        return Table.of({ ok: this.#line() });
      case "-":
        return Table.of({ err: this.#line(), ignore_error_stats_update: true });
      case "*":
        return this.#array();
      case "%":
        return Table.of({ map: this.#map() });
      case "~":
        return Table.of({ set: this.#set() });
      case "#":
        return this.#line() === "t";
      case ",":
        return Table.of({ double: Number(this.#line().replace("inf", "Infinity")) });
      case "(":
        return Table.of({ big_number: this.#line() });
      case "=": {
        const text = this.#bulk() as string;
        return Table.of({ verbatim_string: Table.of({ format: text.slice(0, 3), string: text.slice(4) }) });
      }
      default:
        // The remaining type is the RESP3 null ("_"), which becomes nil.
        this.#line();
        return undefined;
    }
  }

  #number(): number {
    const bytes = this.#bytes;
    let at = this.#at;
    const isNegative = bytes[at] === 45;
    if (isNegative) at++;
    let value = 0;
    for (let byte = bytes[at]!; byte !== CR; byte = bytes[++at]!) value = value * 10 + byte - 48;
    this.#at = at + 2;
    return isNegative ? -value : value;
  }

  #bulk(): Value {
    const size = this.#number();
    if (size < 0) return false;
    const start = this.#at;
    this.#at = start + size + 2;
    return readText(this.#bytes, start, start + size);
  }

  #line(): string {
    let end = this.#at;
    while (this.#bytes[end] !== CR) end++;
    const text = readText(this.#bytes, this.#at, end);
    this.#at = end + 2;
    return text;
  }

  #array(): Value {
    const size = this.#number();
    if (size < 0) return false;
    // The reply's bytes are charged already, but not the headers of its strings.
    allocate(stringHeaderBytes * size);
    spendExtra(stepsPerConvertedElement * size);
    const list: Value[] = [];
    for (let i = 0; i < size; i++) list.push(this.#next());
    return new Table(list);
  }

  #map(): Table {
    const table = new Table();
    for (let left = this.#number(); left > 0; left--) {
      const key = this.#next();
      const value = this.#next();
      if (key !== undefined) table.set(key, value);
    }
    return table;
  }

  #set(): Table {
    const table = new Table();
    for (let left = this.#number(); left > 0; left--) {
      const key = this.#next();
      if (key !== undefined) table.set(key, true);
    }
    return table;
  }
}
