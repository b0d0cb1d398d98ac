import { limits } from "../../base/limits.ts";
import { type Analysis, oversized, sortTextOf, wordWeightOf } from "../../search/analysis.ts";
import type { Values } from "../../search/document.ts";
import { cellOf } from "../../search/evaluation/locations.ts";
import { oversizedTerm, spaceOf, spaces } from "../../search/evaluation/reader.ts";
import type { IndexFailure } from "../../search/replies/info.ts";
import type { Field, Schema } from "../../search/schema.ts";
import { storedVectors } from "../../search/vectors/distance.ts";
import { elementBytesOf, type Vectors } from "../../search/vectors/elements.ts";
import { Span } from "../storage/trees/item.ts";
import {
  Documents,
  deadlinesField,
  entryWords,
  errorField,
  failed,
  payloadWords,
  positionAt,
  type Section,
  type Version,
} from "./documents.ts";
import { EntryList } from "./entry-list.ts";
import type { IndexMemory, Memory } from "./index-memory.ts";
import { OrderedEntries } from "./ordered-entries.ts";
import { Terms } from "./terms.ts";
import type { Views } from "./views.ts";

/** The data structures of one index, and their changes when a document is added, replaced or removed. See README.md. */
export class Content {
  readonly memory: IndexMemory;
  readonly documents: Documents;
  readonly terms: Terms;
  readonly ordered: OrderedEntries;
  /** The documents that could not be indexed. They have records, but no entries, and are in `spaces.failures`. */
  failures = 0;
  /** The sums over all documents. */
  totalLength = 0;
  entryCount = 0;
  vectorBytes = 0;
  /** Set while a query runs in slices, or documents remain that were kept for one. */
  views: Views | undefined = undefined;
  readonly #fields: readonly Field[];

  constructor(memory: Memory, { fields }: Schema) {
    this.memory = memory.shared;
    this.documents = new Documents(memory);
    this.ordered = new OrderedEntries(memory);
    this.terms = new Terms(memory, this.ordered);
    this.#fields = fields;
  }

  get usedBytes(): number {
    return this.documents.records.usedBytes + this.terms.records.usedBytes + this.ordered.usedBytes;
  }

  /** The most recently written documents that could not be indexed. The list is shorter if their keys are long. */
  get latestFailures(): IndexFailure[] {
    const { documents } = this;
    const failures: IndexFailure[] = [];
    let keyBytes = 0;
    for (const id of this.ordered.first(spaces.failures, limits.indexFailuresListed)) {
      const key = textOf(documents.records.readName(id, section));
      failures.push({ key, error: textOf(documents.readSection(id, errorField, section)!) });
      keyBytes += key.length;
      if (keyBytes > limits.indexFailureBytesMax) break;
    }
    return failures;
  }

  /**
   * Adds a document, or replaces the one with the ID `known`. `hash` is that of the key in `Documents.records`. `outcome`
   * is its analysis, or the reason why that has failed. If its terms take more than `bytesMax`, it becomes oversized.
   */
  put(
    known: number,
    key: Span,
    hash: number,
    version: Version,
    outcome: Analysis | string,
    bytesMax: number,
  ): void {
    const { documents } = this;
    let analysis = typeof outcome === "string" ? undefined : outcome;
    if (known !== 0) this.#count(known, -1);
    const reused = known === 0 || this.#retire(known) ? 0 : known;
    const length = analysis === undefined ? failed : this.#collectTerms(analysis, bytesMax);
    if (length === undefined) {
      this.#discardTerms();
      analysis = oversized;
    }
    if (analysis === oversized) list.add(this.terms.intern(spaces.missing, oversizedTerm), 0);
    const entryCount = list.finish();
    const sections = analysis === undefined ? [] : this.#sectionsOf(analysis);
    if (typeof outcome === "string")
      sections.push({ field: errorField, value: outcome.slice(0, limits.indexFailureBytesMax) });
    if (version.deadlines.length > 0) sections.push({ field: deadlinesField, value: version.deadlines });
    const id = reused || documents.add(key, hash, payloadWords(entryCount, sections));
    if (reused === 0) this.views?.noteAdded(id);
    this.#replaceTerms(id, entryCount);
    this.#replaceValues(id, analysis);
    this.#replaceDeadlines(id, version.deadlines);
    documents.write(id, version, length ?? 0, list.entries, entryCount, sections);
    this.#count(id, 1);
    list.clear();
  }

  remove(id: number): void {
    this.#count(id, -1);
    if (!this.#retire(id)) this.#erase(id);
  }

  /** Erases some retired documents. Returns false if there are none. */
  compact(): boolean {
    return this.#collect(limits.indexStepsPerSlice);
  }

  drop(): void {
    this.views?.closeAll();
    this.views = undefined;
    this.documents.records.drop();
    this.terms.records.drop();
    this.ordered.drop();
  }

  #retire(id: number): boolean {
    if (this.views?.retire(id) !== true) return false;
    // Garbage is thus removed at least as fast as it arises.
    this.#collect(2 * this.#stepsToErase(id));
    return true;
  }

  /** Erases retired documents that no query needs, for about `steps`. Returns whether there were any. */
  #collect(steps: number): boolean {
    const { views } = this;
    if (views === undefined) return false;
    let left = steps;
    while (left > 0 && views.garbage.length > 0) {
      const id = views.takeGarbage();
      left -= this.#stepsToErase(id);
      this.#erase(id);
    }
    if (views.isEmpty) this.views = undefined;
    return left < steps;
  }

  #stepsToErase(id: number): number {
    return (1 + this.documents.entryCountOf(id)) * stepsPerErasedEntry;
  }

  #erase(id: number): void {
    this.#replaceTerms(id, 0);
    this.#replaceValues(id, undefined);
    this.#replaceDeadlines(id, noNumbers);
    this.documents.records.remove(id);
  }

  #count(id: number, sign: 1 | -1): void {
    const length = this.documents.lengthOf(id);
    if (length === failed) {
      this.failures += sign;
      // The negated revision puts the latest failure first.
      this.ordered[sign > 0 ? "add" : "remove"](spaces.failures, -this.documents.revisionOf(id), id);
    } else this.totalLength += sign * length;
    this.entryCount += sign * this.documents.entryCountOf(id);
  }

  /** Adds the terms of a document to `list`, and returns its weighted number of words. Returns undefined once they exceed `bytesMax`. */
  #collectTerms({ values, tokens }: Analysis, bytesMax: number): number | undefined {
    const { terms } = this;
    const endBytes = this.usedBytes + bytesMax;
    let [count, length] = [0, 0];
    for (const field of this.#fields) {
      const { id } = field;
      if (field.indexesMissing && values[id] === undefined)
        list.add(terms.intern(spaces.missing, String(id)), id);
      const space = field.type === "TEXT" ? spaces.words : spaceOf(field);
      const isStemmed = field.type === "TEXT" && field.isStemmed;
      const weight = field.type === "TEXT" ? wordWeightOf(field) : 0;
      for (const token of tokens[id] ?? []) {
        const term = terms.intern(space, token);
        list.add(term, id);
        const stem = isStemmed ? terms.stemOf(term, token) : term;
        if (stem !== term) list.add(stem, id);
        length += weight;
        if (++count % tokensPerCheck === 0 && this.usedBytes + list.peakBytes > endBytes) return undefined;
      }
    }
    return Math.min(length, lengthMax);
  }

  /** Empties `list`, and removes the terms that were created for it. */
  #discardTerms(): void {
    list.forEachTerm((term) => this.terms.removeIfUnused(term));
    list.clear();
  }

  #sectionsOf({ values }: Analysis): Section[] {
    const sections: Section[] = [];
    for (const field of this.#fields) {
      const own = values[field.id];
      if (own === undefined) continue;
      const { numbers } = own;
      let value: Section["value"] | undefined;
      if (numbers.length === 0) value = field.isSortable ? sortTextOf(field, own) : undefined;
      else value = field.type === "VECTOR" ? storedVectors(field, numbers as Vectors) : numbers;
      if (value !== undefined) sections.push({ field: field.id, value });
    }
    return sections;
  }

  /** Moves a document from its stored terms to the first `count` entries of `list`, and fills in their positions. */
  #replaceTerms(id: number, count: number): void {
    const { documents, terms } = this;
    const { entries } = list;
    const stored = documents.records.wordsOf(id);
    let old = documents.entriesOf(id);
    const oldEnd = old + documents.entryCountOf(id) * entryWords;
    const end = count * entryWords;
    for (let at = 0; at < end || old < oldEnd;) {
      const before = old < oldEnd ? stored[old]! : afterAllTerms;
      const after = at < end ? entries[at]! : afterAllTerms;
      const term = Math.min(before, after);
      if (before !== after) this.views?.beforeCountChanges(term);
      if (before < after) {
        const position = stored[old + positionAt]!;
        const moved = terms.removeDocument(before, position);
        if (moved !== 0) documents.setPosition(moved, before, position);
      } else
        entries[at + positionAt] =
          before === after ? stored[old + positionAt]! : terms.addDocument(after, id);
      while (old < oldEnd && stored[old] === term) old += entryWords;
      while (at < end && entries[at] === term) at += entryWords;
    }
  }

  /** Moves a document from its stored numbers and locations to those of an analysis, and counts its vectors. */
  #replaceValues(id: number, analysis: Analysis | undefined): void {
    for (const field of this.#fields) {
      if (field.type === "TEXT" || field.type === "TAG") continue;
      const stored = this.documents.readSection(id, field.id, section);
      const numbers = analysis?.values[field.id]?.numbers ?? noNumbers;
      if (field.type === "VECTOR")
        this.vectorBytes += elementBytesOf(field) * numbers.length - (stored?.length ?? 0);
      else if (field.isIndexed)
        this.#replaceOrdered(
          id,
          spaceOf(field),
          orderedOf(field, numbersIn(stored)),
          orderedOf(field, numbers),
        );
    }
  }

  #replaceDeadlines(id: number, deadlines: readonly number[]): void {
    const stored = this.documents.readSection(id, deadlinesField, section);
    this.#replaceOrdered(id, spaces.deadlines, numbersIn(stored), deadlines);
  }

  #replaceOrdered(id: number, space: number, before: Numbers, after: Numbers): void {
    if (before.length === after.length && before.every((number, i) => number === after[i])) return;
    for (const number of before) this.ordered.remove(space, number, id);
    for (const number of after) this.ordered.add(space, number, id);
  }
}

type Numbers = Values["numbers"];

/** Returns the numbers by which the values of a NUMERIC or GEO field are ordered. */
function orderedOf({ type }: Field, numbers: Numbers): Numbers {
  if (type !== "GEO") return numbers;
  const cells: number[] = [];
  for (let at = 0; at < numbers.length; at += 2) cells.push(cellOf(numbers[at]!, numbers[at + 1]!));
  return cells;
}

function textOf({ bytes, from, to }: Span): string {
  return bytes.toString("latin1", from, to);
}

function numbersIn(stored: Span | undefined): readonly number[] {
  if (stored === undefined) return noNumbers;
  const numbers: number[] = [];
  for (let at = stored.from; at < stored.to; at += 8) numbers.push(stored.view.getFloat64(at, true));
  return numbers;
}

const stepsPerErasedEntry = 200;
/** A document stores its length in 32 bits. */
const lengthMax = 2 ** 31 - 1;
const tokensPerCheck = 1_024;
const afterAllTerms = 2 ** 30 - 1;
const noNumbers: readonly number[] = [];
const list = new EntryList();
const section = new Span();
