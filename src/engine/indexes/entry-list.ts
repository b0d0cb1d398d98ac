import { countBits, entryWords, occurrencesAt } from "./documents.ts";

/** Collects the occurrences of terms in one document, and turns them into its entries (documents.ts). It is reusable. */
export class EntryList {
  /** The entries after `finish`, without their positions. */
  entries: Int32Array = new Int32Array(retained * entryWords);
  /** Each occurrence as one number that sorts by term and field. Its lowest digit in base `repeatsMax` counts repetitions. */
  #occurrences = new Float64Array(retained);
  #count = 0;

  /** An estimate of the memory of this list after `finish`, and of the entries in the document. */
  get peakBytes(): number {
    return this.#occurrences.byteLength + 2 * 4 * entryWords * this.#count;
  }

  add(term: number, field: number): void {
    if (this.#count === this.#occurrences.length) this.#makeRoom();
    this.#occurrences[this.#count++] = (term * fieldIds + field) * repeatsMax + 1;
  }

  /** Visits each term at least once. */
  forEachTerm(visit: (term: number) => void): void {
    for (let i = 0; i < this.#count; i++) visit(Math.floor(this.#occurrences[i]! / (fieldIds * repeatsMax)));
  }

  /** Fills `entries`, and returns their number. */
  finish(): number {
    this.#merge();
    const merged = this.#occurrences;
    if (this.#count * entryWords > this.entries.length)
      this.entries = new Int32Array(this.#count * entryWords);
    const { entries } = this;
    let at = 0;
    for (let i = 0; i < this.#count; at += entryWords) {
      const place = Math.floor(merged[i]! / repeatsMax);
      let repeats = 0;
      for (; i < this.#count && merged[i]! < (place + 1) * repeatsMax; i++)
        repeats += merged[i]! - place * repeatsMax;
      const term = Math.floor(place / fieldIds);
      entries[at] = term;
      entries[at + occurrencesAt] =
        ((place - term * fieldIds) << countBits) | Math.min(repeats, (1 << countBits) - 1);
    }
    return at / entryWords;
  }

  /** Empties the list, and releases the memory that a large document has needed. */
  clear(): void {
    this.#count = 0;
    if (this.#occurrences.length === retained) return;
    this.#occurrences = new Float64Array(retained);
    this.entries = new Int32Array(retained * entryWords);
  }

  /** Merges a long list before it grows, so that the memory follows the number of different terms. */
  #makeRoom(): void {
    const { length } = this.#occurrences;
    if (length >= mergedMin) this.#merge();
    if (this.#count <= length / 2) return;
    const larger = new Float64Array(2 * length);
    larger.set(this.#occurrences);
    this.#occurrences = larger;
  }

  /** Sorts the occurrences, and combines equal ones as far as their repetitions fit. */
  #merge(): void {
    const sorted = this.#occurrences;
    sort(sorted, this.#count);
    let count = 0;
    for (let i = 0, base = -1; i < this.#count; i++) {
      const occurrence = sorted[i]!;
      if (count > 0 && sorted[count - 1]! - base + (occurrence - base) < repeatsMax)
        sorted[count - 1]! += occurrence - base;
      else {
        base = Math.floor(occurrence / repeatsMax) * repeatsMax;
        sorted[count++] = occurrence;
      }
    }
    this.#count = count;
  }
}

function sort(numbers: Float64Array, count: number): void {
  if (count > insertionSortMax) {
    numbers.subarray(0, count).sort();
    return;
  }
  for (let i = 1; i < count; i++) {
    const number = numbers[i]!;
    let at = i;
    for (; at > 0 && numbers[at - 1]! > number; at--) numbers[at] = numbers[at - 1]!;
    numbers[at] = number;
  }
}

/** The number of field IDs that fit beside the number of occurrences. */
const fieldIds = 2 ** (32 - countBits);
/** The factor that is left of the 53 bits of a double, beside those of a term and a field. */
const repeatsMax = 2 ** 11;
const mergedMin = 65_536;
const retained = 1_024;
const insertionSortMax = 48;
