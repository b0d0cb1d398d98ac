import { readText } from "../../protocol/text-bytes.ts";
import type { Document } from "../../search/document.ts";
import {
  type Batches,
  type IndexReader,
  type Stored,
  spaceOf,
  type Visit,
  type Weights,
} from "../../search/evaluation/reader.ts";
import type { Field } from "../../search/schema.ts";
import { expiredAsOf } from "../storage/keys/apply-context.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { Span } from "../storage/trees/item.ts";
import type { Content } from "./content.ts";
import { type Documents, failed } from "./documents.ts";
import { openDocument } from "./key-documents.ts";
import type { OrderedEntries } from "./ordered-entries.ts";
import type { Terms } from "./terms.ts";
import { TextSpan } from "./text-span.ts";
import { View, Views } from "./views.ts";

/** Gives one query access to the content of an index, which must be up to date with the keyspace when it is created. */
export class ContentReader implements IndexReader {
  readonly documentCount: number;
  readonly idLimit: number;
  readonly totalLength: number;
  readonly #content: Content;
  readonly #keyspace: Keyspace;
  readonly #documents: Documents;
  readonly #terms: Terms;
  readonly #ordered: OrderedEntries;
  readonly #hasFailures: boolean;
  #view: View | undefined;

  constructor(content: Content, keyspace: Keyspace) {
    const { documents, failures } = content;
    this.documentCount = documents.records.size - failures;
    this.idLimit = documents.records.idLimit;
    this.totalLength = content.totalLength;
    this.#content = content;
    this.#keyspace = keyspace;
    this.#documents = documents;
    this.#terms = content.terms;
    this.#ordered = content.ordered;
    this.#hasFailures = failures > 0;
  }

  /** Whether a pinned reader can no longer show its state. */
  get isLost(): boolean {
    return this.#view?.isLost === true;
  }

  /** Keeps the reader's state until `close`, unless all views take more than `bytesMax`. Call it before any other command executes. */
  pin(bytesMax: number): void {
    if (this.#view !== undefined) return;
    this.#view = new View(expiredAsOf(this.#keyspace.context), bytesMax);
    this.#content.views ??= new Views(this.#keyspace, this.#content.memory, this.#documents, this.#terms);
    this.#content.views.open(this.#view);
  }

  close(): void {
    if (this.#view !== undefined) this.#content.views?.close(this.#view);
  }

  has(id: number): boolean {
    const documents = this.#documents;
    if (!documents.records.has(id) || this.#content.views?.shows(this.#view, id) === false) return false;
    return !this.#hasFailures || documents.lengthOf(id) !== failed;
  }

  findTerm(space: number, text: string): number {
    const term = this.#terms.find(space, text);
    return term !== 0 && this.countWith(term) > 0 ? term : 0;
  }

  textOf(term: number, space: number): string | undefined {
    return this.#terms.spaceOf(term) === space ? this.#terms.textOf(term) : undefined;
  }

  countTerms(space: number, prefix: string): number {
    return this.#ordered.count(space, prefix, prefix);
  }

  forEachTerm(space: number, prefix: string, visit: (term: number, text: string) => void): Batches {
    return this.#terms.forEach(space, prefix, (term, text) => this.countWith(term) > 0 && visit(term, text));
  }

  countWith(term: number): number {
    return this.#content.views?.countOf(this.#view, term) ?? this.#terms.countOf(term);
  }

  forEachWith(term: number, visit: Visit): void {
    this.#terms.forEachDocument(term, visit);
  }

  countInRange(field: Field, min: number, max: number): number {
    return this.#ordered.count(spaceOf(field), min, max);
  }

  forEachInRange(field: Field, min: number, max: number, visit: Visit): Batches {
    return this.#ordered.forEach(spaceOf(field), min, max, visit);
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
    return readText(bytes, from, to);
  }

  compareKeys(a: number, b: number): number {
    return this.#documents.compareKeys(a, b);
  }

  open(id: number): Document {
    const kept = this.#view?.kept.get(id);
    if (kept !== undefined) return kept;
    // A lookup would create a DataView for each page that it is given.
    const { bytes, from, to } = opened.copyFrom(this.#documents.records.readName(id, name));
    return openDocument(this.#keyspace, this.#keyspace.locate(bytes, from, to), this.#view?.isExpired);
  }
}

const stored = new Span();
const name = new Span();
const opened = new TextSpan();
