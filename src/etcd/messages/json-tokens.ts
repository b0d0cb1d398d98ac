/** Visits the brackets and numbers of a JSON text that are outside strings. Takes linear time for any text, valid or not. */
export function forEachToken(text: string, visit: (token: string, index: number) => void): void {
  const tokens = /["{}[\]]|[\d-][\d.eE+-]*/g;
  for (let match = tokens.exec(text); match !== null; match = tokens.exec(text)) {
    if (match[0] === '"') tokens.lastIndex = stringEnd(text, match.index);
    else visit(match[0], match.index);
  }
}

/**
 * Returns the index after the JSON string that begins at `start`, or the text's length if it is unterminated.
 */
function stringEnd(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1); quote >= 0; quote = text.indexOf('"', quote + 1)) {
    let backslashes = 0;
    while (text[quote - 1 - backslashes] === "\\") backslashes++;
    if (backslashes % 2 === 0) return quote + 1;
  }
  return text.length;
}
