/** Returns the length of the multibyte UTF-8 character at `at`, or 0 if it is invalid or continues past `end`. */
export function multibyteLength(bytes: Buffer, at: number, end: number): number {
  const first = bytes[at]!;
  const length = first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  if (length === 0 || at + length > end) return 0;
  // These ranges exclude overlong forms, surrogates, and code points above U+10FFFF.
  const second = bytes[at + 1]!;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let i = 2; i < length; i++) if ((bytes[at + i]! & 0xc0) !== 0x80) return 0;
  return length;
}

/** Returns the offset of the first byte in [from, to) that is not valid UTF-8, or -1. */
export function findInvalidUtf8(bytes: Buffer, from: number, to: number): number {
  for (let at = from; at < to;) {
    const length = bytes[at]! < 0x80 ? 1 : multibyteLength(bytes, at, to);
    if (length === 0) return at;
    at += length;
  }
  return -1;
}
