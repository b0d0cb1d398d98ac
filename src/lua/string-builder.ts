import { allocateString, budget, spendExtra } from "./budget.ts";
import { chargeForString, fail } from "./error.ts";

/** Number of pieces that a builder joins at a time. Tiny pieces need many times the memory of their text. */
const piecesMax = 8_192;
/** Length from which V8 represents a substring as a view of the whole string. */
const viewLengthMin = 13;

/** Returns a copy of `text`, which may be a V8 sliced string that keeps a much longer string in memory. */
export function detached(text: string): string {
  return text.length < viewLengthMin ? text : ` ${text}`.slice(1);
}

/** Returns a part of a string as a value for the script, and charges for its memory. */
export function substring(text: string, from: number, to: number): string {
  if (to - from >= viewLengthMin) spendExtra(60);
  allocateString(to - from);
  return to - from === text.length ? text : detached(text.slice(from, to));
}

/**
 * Builds a string from parts. Beyond the maximum string length it only tracks the length, so a result that
 * will be rejected uses no more memory.
 */
export class StringBuilder {
  length = 0;
  #joined = "";
  #pieces: string[] = [];

  add(piece: string): void {
    this.length += piece.length;
    if (piece === "" || this.length > budget.rules.stringLengthMax) return;
    if (this.#pieces.push(piece) < piecesMax) return;
    allocateString(this.length - this.#joined.length);
    this.#joined += this.#pieces.join("");
    this.#pieces = [];
  }

  /**
   * Charges the script's CPU and memory budgets for the string and returns it. Raises "not enough memory" if
   * it is too long.
   */
  finish(): string {
    chargeForString(this.length);
    return this.toString();
  }

  /**
   * Returns the string without charging for it, for callers that already have. Raises "not enough memory" if
   * it is too long.
   */
  toString(): string {
    if (this.length > budget.rules.stringLengthMax) fail("not enough memory", 0);
    const pieces = this.#pieces;
    return this.#joined + (pieces.length === 1 ? detached(pieces[0]!) : pieces.join(""));
  }

  /**
   * Appends `text`, replacing each match of a global regex that must not match the empty string.
   * `String.replace` is avoided because it collects all matches before the first callback, which delays the
   * CPU budget check.
   */
  addReplaced(text: string, pattern: RegExp, replace: (match: RegExpExecArray) => string): void {
    let at = 0;
    for (;;) {
      pattern.lastIndex = at;
      const match = pattern.exec(text);
      if (match === null) break;
      this.add(text.slice(at, match.index));
      at = pattern.lastIndex;
      this.add(replace(match));
    }
    this.add(text.slice(at));
  }
}
