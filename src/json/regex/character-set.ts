import { caseVariants, categoryOf, countUpTo } from "./unicode.ts";

/** The first and the last code point of a range. */
export type Range = readonly [number, number];

export interface Members {
  readonly ranges?: readonly Range[];
  /** Bits of `categories` in unicode.ts. */
  readonly categories?: number;
  readonly subsets?: readonly CharacterSet[];
}

/** The characters that a literal, `.`, an escape such as `\d`, or a class in brackets matches. */
export class CharacterSet {
  /** The cost of one call of `has`, in steps. */
  readonly steps: number;
  /** In ascending order, the code points at which a range begins and after which it ends. */
  readonly #bounds: number[] = [];
  readonly #categories: number;
  readonly #subsets: readonly CharacterSet[];
  readonly #negated: boolean;
  readonly #ignoresCase: boolean;

  constructor({ ranges = [], categories = 0, subsets = [] }: Members, negated = false, ignoresCase = false) {
    const bounds = this.#bounds;
    for (const [first, last] of ranges.toSorted((a, b) => a[0] - b[0])) {
      if (first > (bounds.at(-1) ?? -1)) bounds.push(first, last + 1);
      else bounds.push(Math.max(bounds.pop()!, last + 1));
    }
    this.#categories = categories;
    this.#subsets = subsets;
    this.#negated = negated;
    this.#ignoresCase = ignoresCase;
    const lookupSteps = 6 + 3 * (32 - Math.clz32(bounds.length)) + (categories === 0 ? 0 : 20);
    const ownSteps = ignoresCase ? 15 + 2 * lookupSteps : lookupSteps;
    this.steps = subsets.reduce((sum, subset) => sum + subset.steps, ownSteps);
  }

  has(code: number): boolean {
    const variants = this.#ignoresCase ? caseVariants(code) : undefined;
    if (variants === undefined) {
      if (this.#lists(code)) return !this.#negated;
    } else {
      for (const variant of variants) if (this.#lists(variant)) return !this.#negated;
    }
    for (const subset of this.#subsets) if (subset.has(code)) return !this.#negated;
    return this.#negated;
  }

  #lists(code: number): boolean {
    if (countUpTo(this.#bounds, code) % 2 === 1) return true;
    return this.#categories !== 0 && (this.#categories & categoryOf(code)) !== 0;
  }
}
