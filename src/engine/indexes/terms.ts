import { type Batches, spaces } from "../../search/evaluation/reader.ts";
import { stemOf } from "../../search/text/stem.ts";
import { Span } from "../storage/trees/item.ts";
import type { Memory } from "./index-memory.ts";
import { NamedRecords } from "./named-records.ts";
import { type OrderedEntries, orderedBytesMax } from "./ordered-entries.ts";
import { TextSpan } from "./text-span.ts";

/**
 * The dictionary of an index, with the documents of each term. The name of a record is the term's space in two bytes, and
 * its text. The payload is:
 *
 *     number of documents | stem | references | document IDs, in no order
 *
 * A word refers to the term of its stem, so that it is stemmed only once. A term exists while it has documents or references.
 */
export class Terms {
  readonly records: NamedRecords;
  readonly #ordered: OrderedEntries;

  constructor(memory: Memory, ordered: OrderedEntries) {
    this.records = new NamedRecords(memory);
    this.#ordered = ordered;
  }

  find(space: number, text: string): number {
    return this.records.find(nameOf(space, text));
  }

  /** Returns the ID of a term. If the term is new, the caller must add a document to it, or remove it. */
  intern(space: number, text: string): number {
    const { records } = this;
    const hash = records.hash(nameOf(space, text));
    const known = records.find(name, hash);
    if (known !== 0) return known;
    const term = records.add(name, hash, documentsAt + 1);
    const words = records.wordsOf(term);
    const at = records.payloadOf(term);
    words[at] = words[at + stemAt] = words[at + referencesAt] = 0;
    if (space !== spaces.stems) this.#ordered.add(space, text, term);
    return term;
  }

  /** Returns the term of a word's stem, or `term` if the word is its own stem. */
  stemOf(term: number, word: string): number {
    const { records } = this;
    const words = records.wordsOf(term);
    const at = records.payloadOf(term) + stemAt;
    if (words[at] !== 0) return words[at]!;
    const text = stemOf(word);
    const stem = text === word ? term : this.intern(spaces.stems, text);
    if (stem !== term) records.wordsOf(stem)[records.payloadOf(stem) + referencesAt]!++;
    words[at] = stem;
    return stem;
  }

  spaceOf(term: number): number {
    const { view, from } = this.records.readName(term, stored);
    return view.getUint16(from);
  }

  textOf(term: number): string {
    const { bytes, from, to } = this.records.readName(term, stored);
    return bytes.toString("latin1", from + 2, to);
  }

  /** See `IndexReader.forEachTerm`. */
  forEach(space: number, prefix: string, visit: (term: number, text: string) => void): Batches {
    return this.#ordered.forEach(space, prefix, prefix, (term, { bytes, from, to }) =>
      visit(term, to - from < orderedBytesMax ? bytes.toString("latin1", from, to) : this.textOf(term)),
    );
  }

  countOf(term: number): number {
    return this.records.wordsOf(term)[this.records.payloadOf(term)]!;
  }

  forEachDocument(term: number, visit: (id: number) => void): void {
    const words = this.records.wordsOf(term);
    const first = this.records.payloadOf(term) + documentsAt;
    for (let at = first, end = first + this.countOf(term); at < end; at++) visit(words[at]!);
  }

  /** Adds a document to a term, and returns its position there. */
  addDocument(term: number, id: number): number {
    const { records } = this;
    const count = this.countOf(term);
    const used = documentsAt + count;
    if (used === records.capacityOf(term)) records.resize(term, used + 2 + (count >> 1), used);
    const words = records.wordsOf(term);
    const at = records.payloadOf(term);
    words[at] = count + 1;
    words[at + used] = id;
    return count;
  }

  /** Removes the document at a position by moving the last one there. Returns the ID of the moved one, or 0. */
  removeDocument(term: number, position: number): number {
    const { records } = this;
    const words = records.wordsOf(term);
    const at = records.payloadOf(term);
    const count = --words[at]!;
    const last = words[at + documentsAt + count]!;
    words[at + documentsAt + position] = last;
    const used = documentsAt + count;
    if (count === 0 && words[at + referencesAt] === 0) this.#remove(term);
    else if (records.capacityOf(term) > 2 * used + 8) records.resize(term, used + (count >> 2), used);
    return position === count ? 0 : last;
  }

  /** Removes a term that has neither documents nor references, if it still exists. */
  removeIfUnused(term: number): void {
    const { records } = this;
    if (!records.has(term) || this.countOf(term) > 0) return;
    if (records.wordsOf(term)[records.payloadOf(term) + referencesAt] === 0) this.#remove(term);
  }

  #remove(term: number): void {
    const { records } = this;
    const stem = records.wordsOf(term)[records.payloadOf(term) + stemAt]!;
    const space = this.spaceOf(term);
    if (space !== spaces.stems) this.#ordered.remove(space, this.textOf(term), term);
    records.remove(term);
    if (stem === 0 || stem === term) return;
    records.wordsOf(stem)[records.payloadOf(stem) + referencesAt]!--;
    this.removeIfUnused(stem);
  }
}

function nameOf(space: number, text: string): Span {
  name.write(text, 2).view.setUint16(0, space);
  return name;
}

const stemAt = 1;
const referencesAt = 2;
const documentsAt = 3;
const name = new TextSpan();
const stored = new Span();
