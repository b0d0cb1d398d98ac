/** Limits of indexes and queries. */
export const searchLimits = {
  /**
   * Maximum size of the text in one indexed field of a document, enough for a long book. Its words take up to 12 times as
   * much of the heap while they are indexed. This and the next two limits decide which keys FT.DROPINDEX DD deletes, so a
   * change needs a new engine version.
   */
  searchFieldBytesMax: 8_388_608, // 8 MiB
  /** Maximum number of values in one indexed field of a JSON document. Each is a JavaScript value while it is indexed. */
  searchValuesMax: 1_000_000,
  /** Maximum steps to read one indexed field of a JSON document, enough for vectors with 10 million numbers. */
  searchFieldWorkMax: 500_000_000,
} as const;
