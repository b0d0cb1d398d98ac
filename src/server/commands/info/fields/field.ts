/** A line of INFO. Its strings are binary: each character is one byte. */
export type Field = readonly [name: string, value: string | number];

/** Encodes text from a user as a value. Characters that would end a line or split a `key=value` list become `_`. */
export function safeValue(text: string): string {
  return Buffer.from(text.replace(/[\p{Cc}\p{Zl}\p{Zp},=]/gu, "_")).toString("latin1");
}

/** Converts a binary string from a user to part of a name. Invalid UTF-8 and characters that would end the name become `_`. */
export function safeName(bytes: string): string {
  const text = Buffer.from(bytes, "latin1").toString();
  return Buffer.from(text.replace(/[\p{Cc}\p{Zl}\p{Zp}\ufffd#:]/gu, "_")).toString("latin1");
}

/** Returns fields with the value 0, for what agents read and kvorum has no counterpart of. */
export function zeros(...names: readonly string[]): Field[] {
  return names.map((name) => [name, 0]);
}

export function wholeSeconds(ms: number): number {
  return Math.floor(ms / 1000);
}
