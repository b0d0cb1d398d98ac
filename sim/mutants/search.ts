import type { Mutant } from "./mutant.ts";

const rule =
  "A query equals the plain evaluation of the documents at its read point (sim/checkers/queries.ts).";

/** Indexes that differ from their documents. The content of an index is in no state hash, so only queries show these bugs. */
export const search: readonly Mutant[] = [
  {
    name: "removed-key-not-marked",
    bug: "A key that is deleted, renamed, evicted or removed after its TTL stays in the index.",
    rule,
    foundBy: ["simulator"],
    file: "engine/state/key-notifier.js",
    right: "this.#markForIndexes(handle);\n        this.#detachFromLease(handle);",
    wrong: "this.#detachFromLease(handle);",
  },
  {
    name: "query-ignores-due-field",
    bug: "A query counts a hash by a field whose TTL has passed, until a log entry has that time.",
    rule,
    foundBy: ["simulator"],
    file: "engine/indexes/search-index.js",
    right: "checkOverdueFields(keyspace, handle);",
    wrong: "",
  },
  {
    name: "query-answered-during-build",
    bug: "A query returns the documents that the build of its index has reached so far.",
    rule,
    foundBy: ["simulator"],
    file: "engine/indexes/indexes.js",
    right: "this.#awaited = readiness;\n            return readiness;",
    wrong: 'return "ready";',
  },
  {
    name: "query-sees-later-write",
    bug: "A query that runs in slices sees a document as a write between its slices has left it.",
    rule,
    foundBy: ["simulator"],
    file: "engine/commands/search/query.js",
    right: "reader.pin(heapBytesMaxOf(x) * keptShare);",
    wrong: "",
  },
  {
    name: "ties-in-local-order",
    bug: "Ties are ordered by local document IDs, so pages from different members can overlap.",
    rule,
    foundBy: ["simulator"],
    file: "search/evaluation/ranking.js",
    right: "age || index.compareKeys(a.id, b.id)",
    wrong: "a.id - b.id",
  },
  {
    name: "rows-in-local-order",
    bug: "An aggregation orders documents by their local IDs, so members differ in LIMIT and FIRST_VALUE.",
    rule,
    foundBy: ["simulator"],
    file: "search/aggregation/aggregate.js",
    right: "index.revisionOf(idOf(a)) - index.revisionOf(idOf(b))",
    wrong: "idOf(a) - idOf(b)",
  },
  {
    name: "cursor-read-twice",
    bug: "The ID of a cursor stays valid after its read, so a client that keeps it gets the same rows again.",
    rule,
    foundBy: ["simulator"],
    file: "engine/commands/search/cursor.js",
    right: "!cursors.delete(id)",
    wrong: "!cursors.find(id)",
  },
];
