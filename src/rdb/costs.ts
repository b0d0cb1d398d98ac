/**
 * The steps of about a nanosecond that readers pass to `ValueSink.spend`. They decide where RESTORE is aborted, so
 * changing one requires a new engine version.
 */
export const costs = {
  /** A byte of a string that is decompressed. */
  unpackedByte: 2,
  /** A byte of the text that a binary document is converted to. */
  convertedByte: 4,
  /** A bracket, separator, number or other part of that text, apart from its bytes. */
  convertedPart: 40,
  /** Formatting a number. */
  number: 250,
  /** Searching for the shortest decimal of a number with reduced precision. */
  shortestDecimal: 1_500,
  /** A node of a document of RedisJSON 1. */
  node: 300,
} as const;
