import { limits } from "./limits.ts";

/**
 * Matches bytes against a Redis glob pattern: `*`, `?`, `[ab]`, `[^ab]`, `[a-z]`, and `\` to escape a byte.
 *
 * Every element other than `*` matches exactly one byte. Backtracking to the last star is therefore enough,
 * and takes at most (pattern length) × (text length) steps:
 *
 *     pattern  a * b c * d        text  a x b c y b c d
 *                      ^ on a mismatch, retry from here, one byte further in the text
 *
 * Callers limit the length of client patterns, so that a single element stays short.
 *
 * Redis quirks are preserved: an unclosed set extends to the end of the pattern, ranges compare signed bytes,
 * and only `*` and the empty pattern match an empty string.
 */
export class Glob {
  /** Total matching steps (pattern elements compared) so far. Callers use it to limit their CPU time. */
  steps = 0;
  /** Whether a match was aborted because it exceeded its step limit. Its result is then meaningless. */
  gaveUp = false;
  /** Whether the pattern has no special characters, and so matches only itself. */
  readonly isPlain: boolean;
  /** Whether the pattern is `*`, which in Redis also matches the empty text. */
  readonly isAll: boolean;

  readonly #pattern: Uint8Array;
  /** Maps the start of each run of several stars to its end, since a run counts as a single step. */
  #afterStars: Map<number, number> | undefined;
  #spareSteps: number;

  /**
   * `pattern` is not copied, so the caller must not modify it. `spareSteps` is a reserve of steps, shared by
   * all calls of `matches`, that a match draws on when it exceeds `maxSteps`.
   */
  constructor(pattern: Uint8Array, spareSteps: number = 0) {
    this.#spareSteps = spareSteps;
    this.#pattern = pattern;
    this.isPlain = !pattern.some((byte) => byte === STAR || byte === ANY || byte === OPEN || byte === ESCAPE);
    this.isAll = pattern.length === 1 && pattern[0] === STAR;
  }

  /** Whether the pattern matches text[start, end). Sets `gaveUp` and returns false after `maxSteps` steps. */
  matches(text: Uint8Array, start: number, end: number, maxSteps: number = limits.globStepsMax): boolean {
    if (this.isAll) return true;
    const pattern = this.#pattern;
    if (start === end) return pattern.length === 0;
    let at = start;
    let element = 0;
    let afterStar = -1;
    let starAt = 0;
    let stepsMax = this.steps + maxSteps;
    while (at < end) {
      this.steps++;
      if (this.steps > stepsMax) {
        if (this.#spareSteps <= 0) {
          this.gaveUp = true;
          return false;
        }
        this.#spareSteps -= maxSteps;
        stepsMax += maxSteps;
      }
      if (pattern[element] === STAR) {
        element = this.#skipStars(element);
        if (element === pattern.length) return true;
        afterStar = element;
        starAt = at;
        continue;
      }
      const next = element < pattern.length ? this.#matchOne(element, text[at]!) : -1;
      if (next >= 0) {
        element = next;
        at++;
      } else {
        if (afterStar < 0) return false;
        element = afterStar;
        at = ++starAt;
      }
    }
    return this.#skipStars(element) === pattern.length;
  }

  #skipStars(element: number): number {
    const pattern = this.#pattern;
    if (pattern[element] !== STAR) return element;
    if (pattern[element + 1] !== STAR) return element + 1;
    this.#afterStars ??= new Map();
    let next = this.#afterStars.get(element);
    if (next === undefined) {
      for (next = element; pattern[next] === STAR;) next++;
      this.#afterStars.set(element, next);
    }
    return next;
  }

  /** Returns the offset of the next pattern element if this element matches the byte, otherwise -1. */
  #matchOne(element: number, byte: number): number {
    const pattern = this.#pattern;
    switch (pattern[element]) {
      case ANY:
        return element + 1;
      case OPEN:
        return this.#matchSet(element + 1, byte);
      case ESCAPE: {
        const literal = element + 1 < pattern.length ? element + 1 : element;
        return pattern[literal] === byte ? literal + 1 : -1;
      }
      default:
        return pattern[element] === byte ? element + 1 : -1;
    }
  }

  #matchSet(first: number, byte: number): number {
    const pattern = this.#pattern;
    const { length } = pattern;
    const negated = pattern[first] === NOT;
    let found = false;
    let at = negated ? first + 1 : first;
    while (at < length && pattern[at] !== CLOSE) {
      this.steps++;
      const left = length - at;
      if (left >= 2 && pattern[at] === ESCAPE) {
        found ||= pattern[at + 1] === byte;
        at += 2;
      } else if (left >= 3 && pattern[at + 1] === RANGE) {
        found ||= isBetween(byte, pattern[at]!, pattern[at + 2]!);
        at += 3;
      } else {
        found ||= pattern[at] === byte;
        at++;
      }
    }
    return found === negated ? -1 : Math.min(at + 1, length);
  }
}

/** The error for a pattern that is longer than limits.patternBytesMax. */
export const patternTooLong: string = `TOO_LARGE a pattern may have ${limits.patternBytesMax} bytes`;

const STAR = 42;
const ANY = 63;
const OPEN = 91;
const ESCAPE = 92;
const CLOSE = 93;
const NOT = 94;
const RANGE = 45;

/**
 * Whether a byte is within a range such as `[a-z]`. The bounds may be in either order, and bytes are signed
 * like `char` in C.
 */
function isBetween(byte: number, one: number, other: number): boolean {
  const value = signed(byte);
  const a = signed(one);
  const b = signed(other);
  return a <= b ? value >= a && value <= b : value >= b && value <= a;
}

function signed(byte: number): number {
  return (byte << 24) >> 24;
}
