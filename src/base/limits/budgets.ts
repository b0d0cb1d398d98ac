/**
 * Limits that shrink with the memory of the smallest member, which is divided by these numbers. Half
 * of a container is for data and a tenth for clients, so one command or script has to fit into the rest, even if the store is full. Most
 * are enforced while applying log entries, so a change needs a new engine version.
 */
export const memoryDivisors = {
  /** Leaves room for a script's values and garbage. */
  workingBytesMax: 5,

  // A reply is copied as it grows. These are above the tenth at which `maxmemory-clients` disconnects a client.
  listingBytesMax: 8,
  mgetBytesMax: 8,
  outputBytesMax: 7,
  /** An etcd response is built in parts, without a copy. */
  etcdResponseBytesMax: 4,
  /** A cell has two bytes. */
  lcsCellsMax: 12,

  // These values are held three times: encoded, decoded and stored.
  dumpBytesMax: 16,
  multipliedBytesMax: 16,
  dumpElementsMax: 512,
  documentBytesMax: 16,
  jsonMatchesMax: 512,

  /** Enough for the largest request that `maxmemory-clients` allows. */
  longArgumentsBytesMax: 8,
  /** An argument can become a key or an element, which needs about 100 bytes while it is added. */
  argumentsMax: 512,

  /** A lease takes 56 bytes and cannot be evicted, so leases get about a tenth of the memory for data. */
  leasesMax: 1024,

  // These grow even when the store is full.
  historyEntryBytesMax: 32,
  scriptsBytesMax: 32,
} as const;

/**
 * Like `memoryDivisors`, for the limits on JavaScript objects, which follow the smallest heap. Node.js gives
 * the heap half of a container.
 */
export const heapDivisors = {
  /** The real size of Lua values can be twice the estimate. */
  scriptMemoryBytesMax: 4,
  /** Compiling takes several hundred bytes per token. A longer source is accepted if it has no more tokens. */
  scriptBytesMax: 1024,
  compiledBytesMax: 64,
  jsonPathBytesMax: 512,
  /** A pending message takes about 600 bytes, and counts as three changes. */
  transactionChangesMax: 512,

  // Each of these lets its objects take up to a quarter of the heap.
  combinedKeysMax: 8192,
  dumpGroupRowsMax: 2048,
  watchedKeysMax: 1536,
  subscriptionsMax: 2048,

  // These stay allocated between commands, so each gets about an eighth.
  watchesBytesMax: 6,
  subscribedBytesMax: 32,
  trackedBytesMax: 16,
} as const;

/**
 * Limits that grow while the store is not full. The unused part of the memory for data is divided by these numbers
 * and added. Each divisor is about the memory that one unit takes.
 */
export const unusedDivisors = {
  workingBytesMax: 1,
  listingBytesMax: 3,
  mgetBytesMax: 3,
  outputBytesMax: 3,
  etcdResponseBytesMax: 1.25,
  lcsCellsMax: 2.5,
  dumpBytesMax: 3,
  multipliedBytesMax: 3,
  dumpElementsMax: 80,
  jsonMatchesMax: 256,
  longArgumentsBytesMax: 2,
  argumentsMax: 128,
  leasesMax: 128,
  scriptsBytesMax: 4,
} as const;

/** The limits of `heapDivisors` for which unused memory counts as heap, until their objects take `commandHeapShare`. */
export const growingHeapLimits: readonly (keyof typeof heapDivisors)[] = [
  "scriptBytesMax",
  "transactionChangesMax",
  "combinedKeysMax",
  "dumpGroupRowsMax",
  "watchedKeysMax",
  "subscriptionsMax",
];

/** The fraction of the available heap for the objects of one command. Their real size is up to 1.55 times the estimate. */
export const commandHeapShare = 0.6;
/** The part of V8's heap limit that holds only new objects. */
export const youngHeapBytes = 50_331_648; // 48 MiB
/** The heap of an idle member. */
export const idleHeapBytes = 33_554_432; // 32 MiB
/** The fraction of a container that a transaction gets in addition to `workingBytesMax`, because that includes its Lua values. */
export const luaShare: number = 1 / 6;
/** The precision with which budgets follow the memory in use, as a fraction of a container. */
export const usageStepShare: number = 1 / 64;

/** A smaller member counts as this large, because ordinary scripts need the limits that follow from it. */
export const budgetedBytesMin = 268_435_456; // 256 MiB
