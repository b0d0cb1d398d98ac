import type { CommandDefinition } from "../../definition.ts";
import { family } from "../../family.ts";

const common = {
  keys: [1, 1, 1],
  // The first release of Redis with Bloom filters built in.
  since: "8.0.0",
} as const;
const read = { ...common, flags: ["readonly"] } as const;
const fastRead = { ...common, flags: ["readonly", "fast"] } as const;
const write = {
  ...common,
  flags: ["write", "denyoom"],
  keyUse: ["RW insert"],
  cost: "data",
  growth: "filter",
} as const;
const ofOneItem = "O(K) where K is the number of bits per item in all layers";
const ofItems = "O(N*K) where N is the number of items, and K the number of bits per item in all layers";
const ofChunk = "O(N) where N is the size of the chunk";

/** Commands for Bloom filters. */
export const bloomDefinitions: readonly CommandDefinition[] = family("bf", [
  {
    ...write,
    name: "bf.reserve",
    arity: -4,
    summary: "Creates an empty Bloom filter for a number of items and a rate of false positives",
    complexity: "O(N) where N is the size of the filter",
    syntax: "key error_rate capacity [EXPANSION expansion] [NONSCALING]",
  },
  {
    ...write,
    name: "bf.add",
    arity: 3,
    hasShortReply: true,
    summary: "Adds an item to a Bloom filter, which is created if necessary",
    complexity: ofOneItem,
    syntax: "key item",
  },
  {
    ...write,
    name: "bf.madd",
    arity: -3,
    summary: "Adds items to a Bloom filter, which is created if necessary",
    complexity: ofItems,
    syntax: "key item [item ...]",
  },
  {
    ...write,
    name: "bf.insert",
    arity: -4,
    summary: "Adds items to a Bloom filter, which is created with the given options if necessary",
    complexity: ofItems,
    syntax:
      "key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE] [NONSCALING] <ITEMS item [item ...]>",
  },
  {
    ...fastRead,
    name: "bf.exists",
    arity: 3,
    summary: "Tests whether an item has probably been added to a Bloom filter",
    complexity: ofOneItem,
    syntax: "key item",
  },
  {
    ...read,
    name: "bf.mexists",
    arity: -3,
    summary: "Tests for each item whether it has probably been added to a Bloom filter",
    complexity: ofItems,
    syntax: "key item [item ...]",
  },
  {
    ...fastRead,
    name: "bf.card",
    arity: 2,
    summary: "Returns the number of items in a Bloom filter",
    complexity: "O(1)",
    syntax: "key",
  },
  {
    ...fastRead,
    name: "bf.info",
    arity: -2,
    summary: "Returns the capacity, size, layers, items and expansion of a Bloom filter",
    complexity: "O(N) where N is the number of layers",
    syntax: "key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]",
  },
  {
    ...read,
    name: "bf.scandump",
    arity: 3,
    summary: "Returns the next chunk of a Bloom filter, for BF.LOADCHUNK",
    complexity: ofChunk,
    syntax: "key iterator",
  },
  {
    ...write,
    name: "bf.loadchunk",
    arity: 4,
    summary: "Restores a chunk that BF.SCANDUMP has returned",
    complexity: ofChunk,
    syntax: "key iterator data",
  },
]);
