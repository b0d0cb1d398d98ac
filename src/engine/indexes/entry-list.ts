import { countBits, entryWords, occurrencesAt } from "./documents.ts";

/** Collects the occurrences of terms in one document, and turns them into its entries (documents.ts). It is reusable. */
export class EntryList {
  /** The entries after `finish`, without their positions. */
  entries: Int32Array = new Int32Array(retained * entryWords);
  /** Each occurrence as one number that sorts by term and field. */
  #occurrences = new Float64Array(retained);
  #count = 0;

  add(term: number, field: number): void {
    if (this.#count === this.#occurrences.length) {
      const larger = new Float64Array(2 * this.#count);
      larger.set(this.#occurrences);
      this.#occurrences = larger;
    }
    this.#occurrences[this.#count++] = term * fieldIds + field;
  }

  /** Fills `entries`, and returns their number. */
  finish(): number {
    const sorted = this.#occurrences;
    sort(sorted, this.#count);
    let count = 0;
    for (let i = 0; i < this.#count; i++) if (i === 0 || sorted[i] !== sorted[i - 1]) count++;
    if (count * entryWords > this.entries.length) this.entries = new Int32Array(count * entryWords);
    const { entries } = this;
    for (let i = 0, at = 0; i < this.#count; at += entryWords) {
      const start = i;
      const occurrence = sorted[start]!;
      while (i < this.#count && sorted[i] === occurrence) i++;
      const term = Math.floor(occurrence / fieldIds);
      entries[at] = term;
      entries[at + occurrencesAt] =
        ((occurrence - term * fieldIds) << countBits) | Math.min(i - start, (1 << countBits) - 1);
    }
    return count;
  }

  /** Empties the list, and releases the memory that a large document has needed. */
  clear(): void {
    this.#count = 0;
    if (this.#occurrences.length === retained) return;
    this.#occurrences = new Float64Array(retained);
    this.entries = new Int32Array(retained * entryWords);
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
const retained = 1_024;
const insertionSortMax = 48;
