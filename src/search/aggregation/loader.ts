import type { Bytes, Document, HashDocument } from "../document.ts";
import { type Context, stepsPerCandidate, stepsPerDocument } from "../evaluation/context.ts";
import { sortValuesOf } from "../evaluation/evaluate.ts";
import { measuring } from "../evaluation/plan.ts";
import type { Query } from "../query.ts";
import { AttributeReader } from "../replies/attributes.ts";
import type { Schema } from "../schema.ts";
import { matchingTerms } from "./matched-terms.ts";
import type { Source } from "./pipeline.ts";
import type { RowWork, Value } from "./rows.ts";

/** Loads the properties of documents. */
export class RowLoader {
  readonly #context: Context;
  readonly #schema: Schema;
  readonly #query: Query;
  readonly #attributes: AttributeReader;
  #document: Document | undefined;

  constructor(context: Context, schema: Schema, query: Query) {
    this.#context = context;
    this.#schema = schema;
    this.#query = query;
    this.#attributes = new AttributeReader(context.meter);
  }

  /** Forgets the open document. It must be called before each row, and after a yield. */
  close(): void {
    this.#document = undefined;
  }

  /** Returns a function that loads one property of the document with an ID. */
  readerOf(source: Source, work: RowWork): (id: number) => Value | undefined {
    const context = this.#context;
    switch (source.kind) {
      case "key":
        return (id) => context.index.keyOf(id);
      case "index":
        return sortValuesOf(context, source.field);
      case "distance":
        return measuring(context, source.distance);
      case "hash":
        return (id) => this.#fieldsOf(this.#open(id) as HashDocument, work);
      case "matchedTerms": {
        const termsOf = matchingTerms(context, this.#schema, this.#query, work);
        return (id) => termsOf(this.#open(id));
      }
      case "document":
        return (id) => {
          const value = this.#attributes.read(this.#open(id), source.location);
          if (typeof value === "object") return value && this.#textOf(value, work);
          return typeof value === "bigint" ? Number(value) : value;
        };
    }
  }

  #open(id: number): Document {
    const { index, meter } = this.#context;
    if (this.#document === undefined) meter.spend(stepsPerDocument);
    this.#document ??= index.open(id);
    return this.#document;
  }

  #fieldsOf(hash: HashDocument, work: RowWork): Map<string, Value> {
    const fields = new Map<string, Value>();
    hash.forEach((name, value) => void fields.set(this.#textOf(name, work), this.#textOf(value, work)));
    return fields;
  }

  #textOf({ bytes, from, to }: Bytes, work: RowWork): string {
    work.spend(2 * stepsPerCandidate + to - from);
    return bytes.toString("latin1", from, to);
  }
}
