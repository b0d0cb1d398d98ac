import type { Pattern } from "../query.ts";

/** Returns a function that tests whether a word or tag matches a pattern. */
export function matcherOf(pattern: Pattern): (text: string) => boolean {
  const wanted = pattern.text;
  switch (pattern.match) {
    case "exact":
      return (text) => text === wanted;
    case "prefix":
      return (text) => text.startsWith(wanted);
    case "suffix":
      return (text) => text.endsWith(wanted);
    case "infix": {
      if (wanted.length <= builtInSearchBytesMax) return (text) => text.includes(wanted);
      const countIn = counterOf(wanted);
      return (text) => countIn(text) > 0;
    }
    case "fuzzy":
      return fuzzyMatcherOf(wanted, pattern.edits);
  }
}

/** V8 can take quadratic time to search for a longer string. */
const builtInSearchBytesMax = 128;

/** Returns a function that counts the positions at which a text contains `part`, in linear time (Knuth, Morris and Pratt). */
export function counterOf(part: string): (text: string) => number {
  // For each length of a prefix of `part`, the length of the longest shorter prefix that it ends with.
  const borders = new Int32Array(part.length + 1);
  const extend = (matched: number, code: number): number => {
    let length = matched;
    while (length > 0 && (length === part.length || part.charCodeAt(length) !== code))
      length = borders[length]!;
    return part.charCodeAt(length) === code ? length + 1 : 0;
  };
  for (let at = 1; at < part.length; at++) borders[at + 1] = extend(borders[at]!, part.charCodeAt(at));
  return (text) => {
    let count = Number(part === "");
    for (let at = 0, matched = 0; at < text.length; at++) {
      matched = extend(matched, text.charCodeAt(at));
      if (matched === part.length) count++;
    }
    return count;
  };
}

/** Matches text within a Levenshtein distance of a word, in time proportional to `edits` times the length of the text. */
function fuzzyMatcherOf(word: string, edits: number): (text: string) => boolean {
  const wanted: number[] = [];
  for (let at = 0; at < word.length; at += lengthOf(wanted.at(-1)!)) wanted.push(characterAt(word, at));
  const count = wanted.length;
  // The distances from the text read so far to each prefix of the word. Only those near the diagonal can be small enough.
  const row = new Int32Array(count + edits + 1);
  return (text) => {
    // An empty value is no misspelling of a short word.
    if (text === "" || text.length < count - edits || text.length > 4 * (count + edits)) return false;
    for (let column = 0; column <= edits; column++) row[column] = column;
    let read = 0;
    for (let at = 0; at < text.length;) {
      const character = characterAt(text, at);
      at += lengthOf(character);
      if (++read > count + edits) return false;
      const first = Math.max(1, read - edits);
      const last = Math.min(count, read + edits);
      if (last === read + edits) row[last] = edits + 1;
      let diagonal = row[first - 1]!;
      let left = read;
      let least = read;
      row[first - 1] = read;
      for (let column = first; column <= last; column++) {
        const above = row[column]!;
        left = character === wanted[column - 1] ? diagonal : 1 + Math.min(diagonal, above, left);
        row[column] = left;
        diagonal = above;
        if (left < least) least = left;
      }
      if (least > edits) return false;
    }
    return read >= count - edits && row[count]! <= edits;
  };
}

/** Returns the bytes of one UTF-8 character as an integer. An incomplete character also counts as one. */
function characterAt(text: string, at: number): number {
  let character = text.charCodeAt(at);
  if (character < 0xc0) return character;
  const end = Math.min(text.length, at + (character < 0xe0 ? 2 : character < 0xf0 ? 3 : 4));
  for (let next = at + 1; next < end && (text.charCodeAt(next) & 0xc0) === 0x80; next++)
    character = (character << 8) | text.charCodeAt(next);
  return character;
}

/** The number of bytes in a result of `characterAt`. */
function lengthOf(character: number): number {
  return 4 - (Math.clz32(character | 1) >> 3);
}
