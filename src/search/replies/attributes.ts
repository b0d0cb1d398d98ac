import type { Meter } from "../../base/meter.ts";
import { endOf, payloadOf, tags, typeAt } from "../../json/node.ts";
import { numberAt } from "../../json/numbers.ts";
import { Selection } from "../../json/path/selection.ts";
import { Printer } from "../../json/print.ts";
import type { Bytes, Document } from "../document.ts";
import type { Location } from "../query.ts";

/** Reads what RETURN and LOAD name in a document. */
export class AttributeReader {
  readonly #meter: Meter;
  readonly #selection = new Selection();
  readonly #printer = new Printer();

  constructor(meter: Meter) {
    this.#meter = meter;
    this.#selection.reset(meter);
  }

  /**
   * Returns a hash field, or the first match of a path: a string without quotes, a number, a boolean as 1 or 0, null, and
   * anything else as JSON text. Bytes are valid until the next call.
   */
  read(document: Document, { identifier, path }: Location): Bytes | number | bigint | null | undefined {
    if (document.keyType === "HASH") return document.get(identifier);
    const { bytes, root } = document;
    const matches = path && this.#selection.select(bytes, root, path.segments);
    if (matches === undefined || matches.length === 0) return undefined;
    const at = matches.at(0);
    // Clients parse the attribute `$` as JSON, whatever the type of the document.
    switch (at === root ? "object" : typeAt(bytes, at)) {
      case "null":
        return null;
      case "boolean":
        return Number(bytes[at] === tags.true);
      case "number":
      case "integer":
        return numberAt(bytes, at, this.#meter);
      case "string":
        return { bytes, from: payloadOf(bytes, at), to: endOf(bytes, at) };
      default: {
        const printer = this.#printer.reset(this.#meter);
        printer.value(bytes, at);
        return { bytes: printer.bytes, from: 0, to: printer.length };
      }
    }
  }
}
