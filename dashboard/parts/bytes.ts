import type { Text, Value } from "../../src/http/api.ts";

/**
 * Arbitrary bytes, as a string with one character per byte. Unlike arrays, such strings can be compared and used
 * as map keys. Pass them through `wire` to send them, and through `label` to show them.
 */
export type Bytes = string;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const printable = /^[ -~]*$/;

/** Encodes text as UTF-8. */
export function encode(text: string): Bytes {
  if (printable.test(text)) return text;
  const array = encoder.encode(text);
  let bytes = "";
  for (let at = 0; at < array.length; at += 8_192)
    bytes += String.fromCharCode(...array.subarray(at, at + 8_192));
  return bytes;
}

/** Decodes UTF-8. Returns undefined if the bytes are not valid UTF-8. */
export function decode(bytes: Bytes): string | undefined {
  if (printable.test(bytes)) return bytes;
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) array[at] = bytes.charCodeAt(at);
  try {
    return decoder.decode(array);
  } catch {
    return undefined;
  }
}

/** Returns the bytes of a string or number in a reply. */
export function bytesOf(value: Value | undefined): Bytes {
  if (typeof value === "object" && value !== null && "base64" in value) return atob(value.base64);
  return encode(String(value ?? ""));
}

/** Converts bytes to a command argument. Base64 bounds the request size, whatever the bytes are. */
export function wire(bytes: Bytes): Text {
  return /^[\w:/.-]*$/.test(bytes) ? bytes : { base64: btoa(bytes) };
}

/** Formats each byte as two hexadecimal digits after `prefix`. */
export function hex(bytes: Bytes, prefix: string): string {
  return Array.from(bytes, (byte) => prefix + byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
}

/** Whether the bytes are UTF-8 without control characters other than tabs and line ends. */
export function isPlainText(bytes: Bytes): boolean {
  const text = decode(bytes);
  return text !== undefined && !/(?![\t\n\r])\p{Cc}/u.test(text);
}

/** Formats bytes on one line. Invalid UTF-8, and characters that are invisible or reorder text, become \xHH. */
export function label(bytes: Bytes): string {
  const invisible = /[\p{Cc}\p{Bidi_Control}\u200b\ufeff]/gu;
  return decode(bytes)?.replace(invisible, (char) => hex(encode(char), "\\x")) ?? escaped(bytes);
}

export function keyLabel(key: Bytes): string {
  return label(key) || "(empty name)";
}

/** Like `keyLabel`, but truncates a long name. The layout of a table of such names would take seconds. */
export function shortLabel(key: Bytes): string {
  const text = keyLabel(key);
  return text.length > 400 ? `${text.slice(0, 400)}…` : text;
}

/** Formats the start of a value for a table cell. */
export function preview(bytes: Bytes): string {
  const start = bytes.slice(0, 400);
  // Drop the last character of a truncated value, since it may be incomplete.
  const whole = start === bytes ? start : start.replace(/[\xc0-\xf4][\x80-\xbf]{0,3}$/, "");
  return (isPlainText(whole) ? decode(whole)! : escaped(whole)) + (start === bytes ? "" : "…");
}

/** Writes backslashes as \\ and all bytes other than printable ASCII as \xHH. `unescaped` reverses it. */
export function escaped(bytes: Bytes): string {
  return bytes.replace(/\\|[^ -~]/g, (byte) => (byte === "\\" ? "\\\\" : hex(byte, "\\x")));
}

export function unescaped(text: string): Bytes {
  return encode(text).replace(/\\(?:\\|x([\da-f]{2}))/gi, (_, digits?: string) =>
    digits === undefined ? "\\" : byteOf(digits),
  );
}

/** Converts two hexadecimal digits to a byte. */
export function byteOf(digits: string): Bytes {
  return String.fromCharCode(Number.parseInt(digits, 16));
}

const collator = new Intl.Collator("en", { numeric: true });

/** Natural sort order, which puts user:2 before user:10. Only equal bytes compare as equal. */
export function compareNames(a: Bytes, b: Bytes): number {
  return collator.compare(a, b) || (a < b ? -1 : a > b ? 1 : 0);
}
