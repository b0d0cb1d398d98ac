import { limits } from "../base/limits.ts";
import { chargeForString, fail } from "./error.ts";

/**
 * Builds a string from parts. Beyond the maximum string length it only tracks the length, so a result that
 * will be rejected uses no more memory.
 */
export class StringBuilder {
  length = 0;
  readonly #pieces: string[] = [];

  add(piece: string): void {
    this.length += piece.length;
    if (piece !== "" && this.length <= limits.scriptStringLengthMax) this.#pieces.push(piece);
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
    if (this.length > limits.scriptStringLengthMax) fail("not enough memory", 0);
    return this.#pieces.join("");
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
