import type { Document } from "../../search/document.ts";
import {
  type IndexReader,
  type Stored,
  spaceOf,
  type Visit,
  type Weights,
} from "../../search/evaluation/reader.ts";
import type { Field } from "../../search/schema.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { Span } from "../storage/trees/item.ts";
import type { Content } from "./content.ts";
import { type Documents, failed } from "./documents.ts";
import { openDocument } from "./key-documents.ts";
import type { OrderedEntries } from "./ordered-entries.ts";
import type { Terms } from "./terms.ts";
import { TextSpan } from "./text-span.ts";

/** Gives one query access to the content of an index, which must be up to date with the keyspace. */
export class ContentReader implements IndexReader {
  readonly documentCount: number;
  readonly idLimit: number;
  readonly totalLength: number;
  readonly #keyspace: Keyspace;
  readonly #documents: Documents;
  readonly #terms: Terms;
  readonly #ordered: OrderedEntries;

  constructor({ documents, terms, ordered, failures, totalLength }: Content, keyspace: Keyspace) {
    this.documentCount = documents.records.size - failures;
    this.idLimit = documents.records.idLimit;
    this.totalLength = totalLength;
    this.#keyspace = keyspace;
    this.#documents = documents;
    this.#terms = terms;
    this.#ordered = ordered;
  }

  forEachDocument(visit: Visit): void {
    const documents = this.#documents;
    const hasFailures = this.documentCount < documents.records.size;
    for (let id = 1; id < this.idLimit; id++)
      if (documents.records.has(id) && !(hasFailures && documents.lengthOf(id) === failed)) visit(id);
  }

  findTerm(space: number, text: string): number {
    return this.#terms.find(space, text);
  }

  textOf(term: number, space: number): string | undefined {
    return this.#terms.spaceOf(term) === space ? this.#terms.textOf(term) : undefined;
  }

  countTerms(space: number, prefix: string): number {
    return this.#ordered.count(space, prefix, prefix);
  }

  forEachTerm(space: number, prefix: string, visit: (term: number, text: string) => void): void {
    this.#terms.forEach(space, prefix, visit);
  }

  countWith(term: number): number {
    return this.#terms.countOf(term);
  }

  forEachWith(term: number, visit: Visit): void {
    this.#terms.forEachDocument(term, visit);
  }

  countInRange(field: Field, min: number, max: number): number {
    return this.#ordered.count(spaceOf(field), min, max);
  }

  forEachInRange(field: Field, min: number, max: number, visit: Visit): void {
    this.#ordered.forEach(spaceOf(field), min, max, visit);
  }

  frequencyOf(id: number, term: number, weights: Weights): number {
    return this.#documents.frequencyOf(id, term, weights);
  }

  countTermsOf(id: number): number {
    return this.#documents.entryCountOf(id);
  }

  forEachTermOf(id: number, visit: (term: number) => void): void {
    this.#documents.forEachTerm(id, visit);
  }

  storedOf(id: number, field: Field): Stored | undefined {
    return this.#documents.readSection(id, field.id, stored);
  }

  lengthOf(id: number): number {
    return this.#documents.lengthOf(id);
  }

  revisionOf(id: number): number {
    return this.#documents.revisionOf(id);
  }

  keyOf(id: number): string {
    const { bytes, from, to } = this.#documents.records.readName(id, name);
    return bytes.toString("latin1", from, to);
  }

  compareKeys(a: number, b: number): number {
    return this.#documents.compareKeys(a, b);
  }

  open(key: string): Document {
    const { bytes, to } = opened.write(key);
    return openDocument(this.#keyspace, this.#keyspace.locate(bytes, 0, to));
  }
}

const stored = new Span();
const name = new Span();
const opened = new TextSpan();
