/** Coverage points like those of ../points.ts, which the search client and the `queries` checker report. */
export const searchStates = {
  "query-waits-for-key": "a document has expired by a query's time, but no log entry has that time",
  "query-waits-for-field": "the same for some fields of a hash",
  "query-before-removal": "a query runs while expired keys or fields await their removal",
  "query-waits-for-build": "a query continues the build of its index in slices",
  "query-waits-for-marks": "a query indexes the changed documents in slices",
  "write-between-query-slices": "a write is applied between two slices of a query",
  "query-repeated": "a query is answered again at the same revision, usually by another member",
  "query-after-snapshot": "a member answers a query after it has loaded a snapshot",
  "query-after-restart": "a member answers a query after a restart",
  "aggregation-answered": "an aggregation returns several rows",
  "cursor-read": "a cursor returns its next rows",
  "cursor-refused": "a cursor is read with an ID that is used, or at another member",
  "document-renamed": "RENAME moves a key to or from a prefix of the indexes",
  "document-evicted": "eviction removes a document",
  "documents-flushed": "FLUSHALL removes documents and their index",
  "documents-rolled-back": "a transaction that changes documents, indexes or databases is rolled back",
  "documents-dropped": "FT.DROPINDEX DD succeeds",
} as const;

export type SearchState = keyof typeof searchStates;
