import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

const common = {
  // The first release of Redis with search built in.
  since: "8.0.0",
  // A sharded cluster has no indexes. The home shard is the one that remains after all merges.
  sharding: { scope: "home" },
} as const;
/** The content of an index is local to a member, so nothing that is replicated may read it. */
const readsContent = {
  ...common,
  flags: ["readonly", "noscript", "no_multi"],
  reaches: "readsIndex",
} as const;

const setsAlias = {
  ...common,
  arity: 3,
  flags: ["write", "denyoom"],
  reaches: "aliasesIndex",
  cost: "request",
  complexity: "O(1)",
  syntax: "alias index",
} as const;

/** Commands for search indexes. */
export const searchDefinitions: readonly CommandDefinition[] = family("search", [
  {
    ...common,
    name: "ft.create",
    arity: -5,
    flags: ["write", "denyoom"],
    reaches: "createsIndex",
    cost: "request",
    summary: "Creates a search index of the hashes or JSON documents with a prefix",
    complexity: "O(F) where F is the number of fields. The index is built in the background",
    syntax:
      "index [ON <HASH | JSON>] [PREFIX count prefix [prefix ...]] [SCORE score] [STOPWORDS count [word [word ...]]] <SCHEMA field type [argument [argument ...]]>",
  },
  {
    ...common,
    name: "ft.alter",
    arity: -5,
    flags: ["write", "denyoom"],
    reaches: "changesIndex",
    cost: "request",
    summary: "Adds fields to a search index",
    complexity: "O(F) where F is the number of all fields. The index is built again in the background",
    syntax: "index <SCHEMA <ADD field type [argument [argument ...]]>>",
  },
  { ...setsAlias, name: "ft.aliasadd", summary: "Adds an alias of a search index" },
  { ...setsAlias, name: "ft.aliasupdate", summary: "Adds an alias, or moves it to another search index" },
  {
    ...common,
    name: "ft.aliasdel",
    arity: 2,
    flags: ["write"],
    reaches: "changesIndex",
    cost: "request",
    summary: "Removes an alias of a search index",
    complexity: "O(1)",
    syntax: "alias",
  },
  {
    ...readsContent,
    name: "ft.aliaslist",
    arity: 2,
    summary: "Returns the aliases of a search index",
    complexity: "O(N) where N is the number of its aliases",
    syntax: "index",
  },
  {
    ...readsContent,
    name: "ft.search",
    arity: -3,
    summary: "Returns the documents of a search index that match a query",
    complexity: "O(N) where N is the number of documents that match the most selective condition",
    syntax:
      "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [WITHSORTKEYS] [FILTER field min max] [GEOFILTER field longitude latitude radius unit] [RETURN count identifier [identifier ...]] [SORTBY field [ASC | DESC]] [LIMIT offset count] [SCORER scorer] [PARAMS count name value [name value ...]] [DIALECT dialect]",
  },
  {
    ...readsContent,
    name: "ft.aggregate",
    arity: -3,
    summary: "Groups, transforms and sorts the documents of a search index that match a query",
    complexity: "O(N) where N is the number of matches, plus O(M*log(M)) for M rows in the reply",
    syntax:
      "index query [VERBATIM] [ADDSCORES] [LOAD count identifier [identifier ...]] [GROUPBY count [property [property ...]]] [REDUCE function count [argument [argument ...]]] [APPLY expression [AS name]] [FILTER expression] [SORTBY count property [property ...] [MAX count]] [LIMIT offset count] [WITHCURSOR [COUNT count] [MAXIDLE milliseconds]] [SCORER scorer] [PARAMS count name value [name value ...]] [DIALECT dialect]",
  },
  {
    ...common,
    ...container,
    name: "ft.cursor",
    queuedSince: 13,
    summary: "Reads or deletes a cursor of FT.AGGREGATE",
    subcommands: [
      {
        ...readsContent,
        name: "read",
        arity: -4,
        reaches: "readsCursor",
        summary: "Returns the next rows of a cursor, and the ID for the next read",
        complexity: "O(N) where N is the number of rows in the reply",
        syntax: "index cursor [COUNT count] [MAXIDLE milliseconds]",
      },
      {
        ...readsContent,
        name: "del",
        arity: 4,
        reaches: "readsCursor",
        summary: "Deletes a cursor",
        complexity: "O(1)",
        syntax: "index cursor",
      },
      help("FT.CURSOR", { queuedSince: 13 }),
    ],
  },
  {
    ...readsContent,
    name: "ft.info",
    arity: 2,
    summary: "Returns the definition, size and progress of a search index",
    complexity: "O(1), or O(N) where N is the number of keys while the index is being built",
    syntax: "index",
  },
  {
    ...readsContent,
    name: "ft.tagvals",
    arity: 3,
    summary: "Returns the different tags in a field of a search index",
    complexity: "O(N) where N is the number of tags",
    syntax: "index field",
  },
  {
    // The values may differ between releases.
    ...readsContent,
    name: "ft.config",
    arity: -3,
    reaches: "nothing",
    summary: "Returns the fixed settings of search",
    complexity: "O(1)",
    syntax: "<GET name>",
  },
  {
    ...common,
    name: "ft._list",
    arity: 1,
    flags: ["readonly"],
    reaches: "nothing",
    summary: "Returns the names of all search indexes",
    complexity: "O(N) where N is the number of indexes",
  },
  {
    ...common,
    name: "ft.dropindex",
    arity: -2,
    flags: ["write"],
    reaches: "dropsIndex",
    // With DD, it can delete as much as FLUSHDB.
    categories: ["dangerous"],
    cost: "data",
    growth: "none",
    summary: "Deletes a search index, and with DD its documents",
    complexity: "O(1), or with DD O(N) where N is the number of keys in the database",
    syntax: "index [DD]",
  },
]);
