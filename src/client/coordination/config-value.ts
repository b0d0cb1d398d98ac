/**
 * What the value of a key means in a configuration: JSON, or else the text itself. A number that JavaScript would write differently stays a
 * text, since it may be a version (1.10) or an id with more digits than a number holds.
 */
export function configValue(text: string): unknown {
  const value = parsed(text);
  if (typeof value === "number") return String(value) === text.trim() ? value : text;
  return typeof value === "object" && /\d{16}/.test(text) ? parsed(withLongNumbersQuoted(text)) : value;
}

/** The number that a value such as 0.50 or 1e3 spells. Undefined if it is none, or a number cannot hold its digits. */
export function spelledNumber(text: string): number | undefined {
  const value = parsed(text);
  return typeof value === "number" && !isTooLong(text.trim()) ? value : undefined;
}

function withLongNumbersQuoted(json: string): string {
  const stringsAndNumbers = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
  return json.replace(stringsAndNumbers, (word) => (isTooLong(word) ? `"${word}"` : word));
}

function isTooLong(word: string): boolean {
  return /^-?\d+$/.test(word) && !Number.isSafeInteger(Number(word));
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
