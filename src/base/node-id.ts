/** Matches a valid node ID, as set with --id. */
export const nodeIdPattern: RegExp = /^[a-z0-9][a-z0-9._-]{0,63}$/i;
export const nodeIdExpected = "up to 64 letters, digits, dots, dashes and underscores";

/** Whether `value` is a string of `digits` lowercase hexadecimal digits, the format of random IDs and nonces. */
export function isHex(value: unknown, digits: number): boolean {
  return typeof value === "string" && value.length === digits && /^[0-9a-f]*$/.test(value);
}
