import { compareRanges } from "../../base/words.ts";
import type { Weights } from "../../search/evaluation/reader.ts";
import type { Vectors } from "../../search/vectors/elements.ts";
import { Span } from "../storage/trees/item.ts";
import type { Memory } from "./index-memory.ts";
import { NamedRecords, wordsFor } from "./named-records.ts";

/** The state of a key from which a document was indexed. */
export interface Version {
  readonly revision: number;
  /** The number of hash fields that had expired, but were not removed yet. */
  readonly expiredFields: number;
  /** The deadline of the key, and the earliest of each kind among its fields, as far as they exist. */
  readonly deadlines: readonly number[];
}

/** What the index stores of one field. See `IndexReader.storedOf`. */
export interface Section {
  readonly field: number;
  readonly value: string | readonly number[] | Vectors;
}

/** The `field` of the section that has `Version.deadlines`. */
export const deadlinesField = -1;
/** The `field` of the section that says why a document could not be indexed. */
export const errorField = -2;
/** The `length` of a document that could not be indexed. */
export const failed = -1;
/** An entry is a term, the document's position among those of the term, and a field ID with the number of occurrences there. */
export const entryWords = 3;
export const positionAt = 1;
export const occurrencesAt = 2;
/** The bits of the number of occurrences, which is below the field ID. */
export const countBits = 20;

/**
 * The documents of an index. The name of a record is the key. The payload is:
 *
 *     revision (2 words) | expired fields | length | number of entries | number of sections | entries | sections
 *
 * Entries are sorted by term and field. Only the first one of a term has the position. A section is a field ID, a
 * number of bytes, and those bytes.
 */
export class Documents {
  readonly records: NamedRecords;

  constructor(memory: Memory) {
    this.records = new NamedRecords(memory);
  }

  /** Adds a document without entries and sections, with space for a payload of `words`. */
  add(key: Span, hash: number, words: number): number {
    const id = this.records.add(key, hash, words);
    const at = this.records.payloadOf(id);
    const payload = this.records.wordsOf(id);
    payload[at + entryCountAt] = payload[at + sectionCountAt] = 0;
    return id;
  }

  /** Replaces the payload of a document. `entries` has `entryCount` of them. */
  write(
    id: number,
    version: Version,
    length: number,
    entries: Int32Array,
    entryCount: number,
    sections: readonly Section[],
  ): void {
    const { records } = this;
    records.resize(id, payloadWords(entryCount, sections), 0);
    const words = records.wordsOf(id);
    let at = records.payloadOf(id);
    const { bytes, view } = records.read(id, at, 0, first);
    view.setFloat64(4 * at, version.revision, true);
    words[at + expiredFieldsAt] = version.expiredFields;
    words[at + lengthAt] = length;
    words[at + entryCountAt] = entryCount;
    words[at + sectionCountAt] = sections.length;
    at += headerWords;
    for (let i = 0; i < entryCount * entryWords; i++) words[at++] = entries[i]!;
    for (const { field, value } of sections) {
      const size = bytesOf(value);
      words[at++] = field;
      words[at++] = size;
      if (typeof value === "string") bytes.write(value, 4 * at, "latin1");
      else if (value instanceof Float32Array)
        bytes.set(new Uint8Array(value.buffer, value.byteOffset, size), 4 * at);
      else for (let i = 0; i < value.length; i++) view.setFloat64(4 * at + 8 * i, value[i]!, true);
      at += wordsFor(size);
    }
  }

  hasVersion(id: number, { revision, expiredFields }: Version): boolean {
    return this.#storedRevisionOf(id) === revision && this.#header(id, expiredFieldsAt) === expiredFields;
  }

  /** Makes the stored revision negative, so that it equals that of no key. Returns false if it already was. */
  invalidate(id: number): boolean {
    const revision = this.#storedRevisionOf(id);
    if (revision < 0) return false;
    this.records.viewOf(id).setFloat64(4 * this.records.payloadOf(id), -1 - revision, true);
    return true;
  }

  revisionOf(id: number): number {
    const revision = this.#storedRevisionOf(id);
    return revision < 0 ? -1 - revision : revision;
  }

  /** The weighted number of words, or `failed`. */
  lengthOf(id: number): number {
    return this.#header(id, lengthAt);
  }

  entryCountOf(id: number): number {
    return this.#header(id, entryCountAt);
  }

  /** The index of a document's first entry in its page. */
  entriesOf(id: number): number {
    return this.records.payloadOf(id) + headerWords;
  }

  compareKeys(a: number, b: number): number {
    this.records.readName(a, first);
    this.records.readName(b, second);
    return compareRanges(first.view, first.from, first.to, second.view, second.from, second.to);
  }

  /** See `IndexReader.frequencyOf`. */
  frequencyOf(id: number, term: number, weights: Weights): number {
    const words = this.records.wordsOf(id);
    const start = this.entriesOf(id);
    const end = start + words[start - headerWords + entryCountAt]! * entryWords;
    let sum = -1;
    for (let at = seekEntry(words, start, term); at < end && words[at] === term; at += entryWords) {
      const occurrences = words[at + occurrencesAt]!;
      const weight = weights.get(occurrences >>> countBits);
      if (weight !== undefined) sum = Math.max(sum, 0) + weight * (occurrences & ((1 << countBits) - 1));
    }
    return sum;
  }

  forEachTerm(id: number, visit: (term: number, position: number) => void): void {
    const words = this.records.wordsOf(id);
    const start = this.entriesOf(id);
    const end = start + this.entryCountOf(id) * entryWords;
    for (let at = start; at < end; at += entryWords)
      if (at === start || words[at] !== words[at - entryWords]) visit(words[at]!, words[at + positionAt]!);
  }

  setPosition(id: number, term: number, position: number): void {
    const words = this.records.wordsOf(id);
    words[seekEntry(words, this.entriesOf(id), term) + positionAt] = position;
  }

  /** Points a span at the section of a field. Returns undefined if there is none. */
  readSection(id: number, field: number, into: Span): Span | undefined {
    const words = this.records.wordsOf(id);
    const payload = this.records.payloadOf(id);
    let at = payload + headerWords + words[payload + entryCountAt]! * entryWords;
    for (let left = words[payload + sectionCountAt]!; left > 0; left--, at += 2 + wordsFor(words[at + 1]!))
      if (words[at] === field) return this.records.read(id, at + 2, words[at + 1]!, into);
    return undefined;
  }

  #storedRevisionOf(id: number): number {
    return this.records.viewOf(id).getFloat64(4 * this.records.payloadOf(id), true);
  }

  #header(id: number, offset: number): number {
    return this.records.wordsOf(id)[this.records.payloadOf(id) + offset]!;
  }
}

export function payloadWords(entryCount: number, sections: readonly Section[]): number {
  let words = headerWords + entryCount * entryWords;
  for (const { value } of sections) words += 2 + wordsFor(bytesOf(value));
  return words;
}

function bytesOf(value: Section["value"]): number {
  if (typeof value === "string") return value.length;
  return value.length * (value instanceof Float32Array ? 4 : 8);
}

/** Returns the index of the first entry whose term is not below `term`. The entries begin at `start`. */
function seekEntry(words: Int32Array, start: number, term: number): number {
  let low = 0;
  for (let high = words[start - headerWords + entryCountAt]!; low < high;) {
    const middle = (low + high) >>> 1;
    if (words[start + middle * entryWords]! < term) low = middle + 1;
    else high = middle;
  }
  return start + low * entryWords;
}

const expiredFieldsAt = 2;
const lengthAt = 3;
const entryCountAt = 4;
const sectionCountAt = 5;
const headerWords = 6;
const first = new Span();
const second = new Span();
