import { SearchError } from "../errors.ts";

const shownBytesMax = 100;

/** Returns the user's text for an error reply: shortened, and on one line. */
export function shown(text: string): string {
  return text.slice(0, shownBytesMax).replace(/[\r\n]/g, " ");
}

/** The error for an argument that does not have the `expected` form. */
export function badArgument(option: string, expected: string): SearchError {
  return new SearchError(`Bad arguments for ${option}: expected ${expected}`);
}

export function tooLarge(message: string): SearchError {
  return new SearchError(`TOO_LARGE ${message}`);
}
