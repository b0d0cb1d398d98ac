/** Limits of search indexes and queries. */
export const searchLimits = {
  // Definitions. These are enforced while applying log entries, so a change needs a new engine version.

  /** Maximum number of indexes, enough for one per tenant. Each takes at least 130 KiB once it has documents. */
  searchIndexesMax: 10_000,
  /** Maximum number of aliases, enough for two of each index. Every member keeps them on the heap. */
  searchAliasesMax: 20_000,
  /** Maximum length of the name of an index, or of an alias. Errors and statistics repeat it. */
  searchNameBytesMax: 1_024,
  /**
   * Maximum total size of the arguments of FT.CREATE, with one more byte for each. It allows the maximum number of
   * fields with long JSON paths. Every member keeps a definition on the heap, and parses it in one step.
   */
  searchDefinitionBytesMax: 262_144, // 256 KiB
  /** Maximum estimated heap of all definitions, enough for the most indexes with six JSON fields each. One transaction can fill it. */
  searchDefinitionsHeapBytesMax: 67_108_864, // 64 MiB
  /** The size of the keys that FT.DROPINDEX DD collects before it starts to delete, and reads have to wait. */
  searchDeletedKeyBytes: 8_388_608, // 8 MiB
  /** Maximum number of fields of an index, as in Redis. Each is looked up whenever a document is indexed. */
  searchFieldsMax: 1_024,
  /** Maximum number of prefixes of an index. Writes and access checks compare them. Most indexes have one. */
  searchPrefixesMax: 1_024,
  /** Maximum number of dimensions of a vector, as in Redis. */
  searchDimensionsMax: 32_768,
  /**
   * Maximum steps (json/costs.ts) to parse the JSON paths of one definition, or of one RETURN. It allows a whole
   * definition of ordinary paths, and bounds the work for regular expressions in filters.
   */
  searchPathStepsMax: 10_000_000,
  /**
   * Maximum WEIGHT of a field, and maximum product of nested weights in a query. It keeps every score finite, so that
   * results have one order. Usual weights are below 100.
   */
  searchWeightFactorMax: 1e15,

  // Documents

  /**
   * Maximum size of the indexed values of a document, which is twice the largest value. A larger one makes the queries of its
   * index fail. This and the next two limits decide the work of FT.DROPINDEX DD, so a change needs a new engine version.
   */
  searchDocumentBytesMax: 134_217_728, // 128 MiB
  /** Maximum number of values in one indexed field of a JSON document. Each is a JavaScript value while it is indexed. */
  searchValuesMax: 2_000_000,
  /** Maximum steps to read one indexed field of a document, and all of them together. It is enough for the maximum size. */
  searchFieldWorkMax: 2_000_000_000,
  /** The size of the pieces in which a longer text is split into words or tags, which take up to 12 times as much heap. */
  searchPieceBytes: 262_144, // 256 KiB
  /** Steps (engine/costs.ts) of indexing with each log entry and each slice of a query or a tick. Code that V8 has not optimized yet needs up to 10 ms for them. */
  indexStepsPerSlice: 125_000,
  /** The time of each tick of 10 ms in which an index that is behind catches up. */
  indexMsPerTick: 4,
  /** The interval at which a build that waits for memory is tried again. */
  indexPollMs: 1,
  /** How long a loading member waits for a paused build, because its stored settings or the leader's entries may make room. */
  indexPauseMsMax: 1_000,
  /** Maximum steps of indexing between two log entries. It covers an entry of the usual maximum size that is all text. */
  indexBacklogStepsMax: 100_000_000,
  /** Maximum size of the keys that wait to be indexed, plus 1/16 of the indexes. Beyond it, they are built again. */
  indexMarkBytesMax: 8_388_608, // 8 MiB

  // Queries

  /**
   * Maximum length of a query, where a parameter counts each time that it is used. It allows the maximum number of
   * conditions with an escaped UUID in each, and bounds the time of parsing.
   */
  searchQueryBytesMax: 4_194_304, // 4 MiB
  /**
   * Maximum number of words, tags, ranges and attributes in a query. Applications list thousands of IDs as alternatives. Each
   * takes a few hundred bytes of heap during the query.
   */
  searchConditionsMax: 65_536,
  /**
   * Maximum nesting of a query, which is parsed and evaluated recursively. Query builders put parentheses around each
   * step of a chain such as `((a | b) | c) | d`, which counts as one level.
   */
  searchDepthMax: 128,
  /** Maximum number of attributes in RETURN. It allows every field of the largest index, and as many paths again. */
  searchReturnedMax: 2_048,
  /** Maximum offset and count of LIMIT, as in Redis, and maximum count of KNN. */
  searchResultsMax: 1_000_000,
  /** Steps (engine/costs.ts) of a query between which other commands execute. Most queries end in their first slice. */
  searchStepsPerSlice: 500_000,
  /** Maximum heap for the results and expanded terms of one query, unless the members have less. It allows the largest LIMIT. */
  searchHeapBytesMax: 536_870_912, // 512 MiB

  // Aggregations

  /** Maximum number of arguments of FT.AGGREGATE. It allows LOAD of every field of the largest index with AS, and as many again. */
  aggregationArgumentsMax: 8_192,
  /** Maximum number of properties in one SORTBY. Redis allows 8. */
  aggregationSortKeysMax: 32,
  /** Maximum steps for one row, during which no other command executes. It allows string functions on the largest document. */
  aggregationRowStepsMax: 50_000_000,
  /** Maximum number of cursors of a member. Redis allows 128 for each index. */
  cursorsMax: 4_096,
  /** Maximum heap for the cursors of a member, unless it has little memory. It allows a million rows with a few properties. */
  cursorBytesMax: 536_870_912, // 512 MiB
  /** The default and maximum of MAXIDLE, as in Redis. */
  cursorIdleMsMax: 300_000,
} as const;
