import type { FileSink, KeyMetadata } from "../../../src/rdb/file.ts";
import type { ValueKind, ValueSink } from "../../../src/rdb/value.ts";

/** A Redis value in the notation of the tests. Strings are latin1, one character per byte. */
export interface Value {
  readonly kind: ValueKind;
  /**
   * Strings for a string, list or set; [field, value, deadline] for a hash; [member, score] for a sorted set.
   */
  readonly elements: readonly Element[];
}

type Element = string | readonly [string, number] | readonly [string, string, number];

/** A sink that collects everything that an RDB reader decodes. */
export class Collector implements FileSink {
  readonly values: Value[] = [];
  readonly keys: (KeyMetadata & { readonly key: string })[] = [];
  readonly auxFields: Map<string, string> = new Map();
  readonly others: string[] = [];
  #elements: Element[] = [];
  #field = "";

  begin(kind: ValueKind): void {
    this.#elements = [];
    this.values.push({ kind, elements: this.#elements });
  }

  item(bytes: Buffer, from: number, to: number): void {
    this.#elements.push(bytes.toString("latin1", from, to));
  }

  field(bytes: Buffer, from: number, to: number): void {
    this.#field = bytes.toString("latin1", from, to);
  }

  value(bytes: Buffer, from: number, to: number, deadline: number): void {
    this.#elements.push([this.#field, bytes.toString("latin1", from, to), deadline]);
  }

  member(bytes: Buffer, from: number, to: number, score: number): void {
    this.#elements.push([bytes.toString("latin1", from, to), score]);
  }

  end(): void {}

  unknown(what: string): void {
    this.others.push(what);
  }

  aux(name: string, value: string): void {
    this.auxFields.set(name, value);
  }

  key(auxFields: KeyMetadata, bytes: Buffer, from: number, to: number): void {
    this.keys.push({ key: bytes.toString("latin1", from, to), ...auxFields });
  }

  library(bytes: Buffer, from: number, to: number): void {
    this.others.push(bytes.toString("latin1", from, to));
  }

  skipped(what: string): void {
    this.others.push(what);
  }
}

/** Passes a value to a sink. If `isCounted` is false, the element count is not announced in advance. */
export function give({ kind, elements }: Value, sink: ValueSink, isCounted = true): void {
  const mortal = elements.some((element) => element.length === 3 && element[2] !== 0 && kind === "hash");
  sink.begin(kind, isCounted ? elements.length : -1, mortal);
  for (const element of elements) {
    const text = Buffer.from(typeof element === "string" ? element : element[0], "latin1");
    if (typeof element === "string") sink.item(text, 0, text.length);
    else if (element.length === 2) sink.member(text, 0, text.length, element[1]);
    else {
      const value = Buffer.from(element[1], "latin1");
      sink.field(text, 0, text.length);
      sink.value(value, 0, value.length, element[2]);
    }
  }
  sink.end();
}
