/**
 * The cost of each operation in steps. A step is about one nanosecond, measured in a database larger than the CPU caches;
 * `npm run bench -- --only command-cost` compares the counts with real time. The `lua` and `json` modules have their own costs.
 *
 * Step counts decide where a transaction or script is aborted, so they are part of the replicated behaviour:
 * they depend only on requests and values, never on a clock or a memory address, and changing one requires a new
 * engine version.
 */

export const stepsPerMs = 1_000_000;

// Requests

/** Fixed steps per command. */
export const stepsPerCommand = 600;
/** Steps per key in a request. */
export const stepsPerKey = 500;
/** Steps per argument in a request. */
export const stepsPerArgument = 100;
/** Minimum steps that a changed key counts for in `heldWork`. This bounds the number of pending notifications. */
export const heldStepsPerKey = 1_250;

// Keys and databases

/** Steps per key that SCAN, KEYS or RANDOMKEY visits. */
export const stepsPerWalkedKey = 500;
/** Steps per iteration of the `Glob` matcher while it matches a key against a pattern. */
export const stepsPerPatternStep = 2;
/** Steps to sample the keys from which RANDOMKEY picks one. */
export const stepsPerRandomKey = 8_000;
/** Steps to release the pages of a database, regardless of how many keys it has. */
export const stepsPerFlush = 30_000;
/** Steps per element that DUMP encodes or RESTORE decodes. */
export const stepsPerDumpedElement = 200;
/** Steps per element of a stream's payload that RESTORE decodes and discards, such as a field of a deleted entry. */
export const stepsPerUnusedElement = 90;
/** Steps per byte that DUMP encodes or RESTORE decodes, including the checksum. */
export const stepsPerDumpedByte = 4;

// Strings, bitmaps and HyperLogLog

/** Steps per cell of the LCS dynamic programming table. */
export const stepsPerCell = 4;
/** Steps to add two long doubles of ordinary magnitude. */
export const stepsPerFloatSum = 4_000;
/** `stepsPerFloatSum` under engine versions before 9. */
export const legacyStepsPerFloatSum = 10_000;
/** Extra steps to add two long doubles, per unit of the larger binary exponent (up to thousands). */
export const stepsPerAddedFloatBit = 50;
/** Steps to parse a long double, per bit of its digits and per unit of its binary exponent. */
export const stepsPerParsedFloatBit = 10;
/** Number of bits that BITCOUNT and BITPOS scan per step, and that BITOP reads from each value. */
export const bitsPerStep = 32;
/** Steps for BITOP to find one chunk of a source and load it into the CPU cache, excluding its bits. */
export const stepsPerCombinedChunk = 2_500;
/** Steps to add a chunk to a string. Most of this is the page fault for memory that is used for the first time. */
export const stepsPerNewChunk = 12_000;
/** Steps per BITFIELD operation, excluding its arguments. High because 64-bit numbers are BigInts. */
export const stepsPerBitfieldOperation = 800;
/** Steps to read all registers of one HyperLogLog in PFCOUNT or PFMERGE. */
export const stepsPerSketch = 16_000;
/** Steps per register that PFMERGE increases in the sparse encoding. */
export const stepsPerSparseRegister = 100;
/** Steps per register in the reply of PFDEBUG. */
export const stepsPerListedRegister = 30;

// Bloom filters

/** Steps to hash one item, excluding its bytes, and for the cache misses of its bits. */
export const stepsPerFilterItem = 400;
/** Steps to test or set one bit. */
export const stepsPerProbe = 40;
/** Steps to size a layer and to enter it in the header, excluding its chunks. */
export const stepsPerBuiltLayer = 15_000;

// Collections

/** Steps per element that a command reads or skips. */
export const stepsPerElement = 50;
/**
 * Typical total steps to process one short element. Multiplied by `limits.elementsPerSlice`, it gives the
 * steps per time slice of a long command.
 */
export const stepsPerShortElement = 400;
/** Steps to hash one byte of an element. For comparison, copying a byte costs one step. */
export const stepsPerHashedByte = 2;
/** Steps to look up one element in a large collection. */
export const stepsPerLookup = 400;
/** Steps per element compared in a linear search through a small collection in its compact encoding. */
export const stepsPerSearchedElement = 4;
/** Steps to add, remove or move one element in a large hash or sorted set. */
export const stepsPerChange = 1_000;
/** Steps to compute the XXH3 digest of a value: a fixed cost, plus `stepsPerDigestedByte` per byte. */
export const stepsPerDigest = 1_000;
export const stepsPerDigestedByte = 1;
/**
 * Steps to move a pending entry in its consumer group's index by delivery time, for XNACK and XREADGROUP
 * CLAIM.
 */
export const stepsPerOrderedDelivery = 8_000;
/** Steps to add an already pending entry to its consumer group's index by delivery time. */
export const stepsPerBackfilledEntry = 2_500;
/** Steps per element that LREM removes, including the seek back to its position. */
export const stepsPerListRemoval = 250;
/** Steps to pick one element at random, including the seek to it. */
export const stepsPerDraw = 400;
/** Steps per member that SPOP or SRANDMEMBER picks with a count, in addition to `stepsPerDraw`. */
export const stepsPerSetDraw = 250;
/** Steps to set or remove the TTL of one hash field. */
export const stepsPerDeadline = 2_500;
/** Steps per element appended to a tree under construction. */
export const stepsPerBuiltElement = 150;
/**
 * Steps per byte appended to a tree under construction. This is more than a plain copy, because the memory is
 * newly mapped and shared key prefixes are also copied to inner nodes.
 */
export const stepsPerBuiltByte = 2;
/** Steps to format one score as text. */
export const stepsPerScore = 200;
/** Steps to test whether one member of a geospatial index is within an area. */
export const stepsPerGeoMember = 300;
/** Additional steps of that test for each edge of a polygon. */
export const stepsPerPolygonEdge = 5;
/** Steps to format a distance, a geohash or a pair of coordinates as text. */
export const stepsPerGeoNumber = 2_000;

// Streams

/** Steps to create a pending entry, in addition to `stepsPerChange`. */
export const stepsPerPendingEntry = 2_000;
/** Steps to move a pending entry to another consumer, in addition to `stepsPerChange`. */
export const stepsPerClaim = 4_000;
/** Steps to add or remove an idempotent ID of XADD IDMP, in addition to its bytes. */
export const stepsPerIdempotentId = 30_000;
/** Steps to hash one field for XADD IDMPAUTO, in addition to its bytes. */
export const stepsPerContentField = 6_000;
/** Steps to find one pending entry and its consumer for a reply. */
export const stepsPerListedPending = 1_000;

// JSON

/** Steps per element in the reply of a JSON command, excluding its bytes. */
export const stepsPerReplyElement = 40;

// Sorting

/** Steps to copy one element for SORT and compute its weight. */
export const stepsPerSortedElement = 250;
/** Steps to read one key through a BY or GET pattern. */
export const stepsPerPatternKey = 1_000;
/** Steps to read one 32-bit word of an item in the radix sort. */
export const stepsPerRadixWord = 20;
/** Steps to move one item in one pass of the radix sort. */
export const stepsPerRadixMove = 10;
/** Steps per bucket in one pass of the radix sort. */
export const stepsPerRadixBucket = 4;

// Scripts

/** The part of `stepsPerCommand` that a read in a script does not need, since it is neither decoded nor queued. */
export const stepsSavedByScript = 550;
/** Steps to convert one element of a reply to a Lua value. */
export const stepsPerConvertedElement = 100;
/** Steps to compile one byte of a script. */
export const stepsPerCompiledByte = 100;
/** Steps to generate one byte of JavaScript for a script, and for V8 to compile it. */
export const stepsPerGeneratedByte = 60;
/** Steps to compress or decompress one byte of a function library. */
export const stepsPerPackedByte = 4;
/** Steps per flag that `redis.register_function` reads. */
export const stepsPerFlag = 20;
/** Steps to copy a message that a script publishes and to find its subscribers. */
export const stepsPerMessage = 2_000;
/**
 * Steps per `redis.log` call, excluding its bytes. All members count them, even if they do not log the line.
 */
export const stepsPerLogLine = 5_000;

// History, leases and locks

/** Steps to look up one removed key in the history, excluding the key's bytes. */
export const stepsPerRemovedKey = 2_800;
/** Steps to find the previous version of a key in the history. */
export const stepsPerEarlierVersion = 1_200;
/** Finding a delta of a document in the history and combining it with others, apart from its bytes. */
export const stepsPerDelta = 2_000;
/** Steps per byte of text to format a JSON document for a range, a comparison or DUMP. */
export const stepsPerFormattedByte = 8;
/** Steps to read one change in a scan of the history. */
export const stepsPerScannedChange = 50;
/**
 * Steps per row that LEASE REVOKE removes from the internal tables: two rows for the lease and two for each
 * of its keys.
 */
export const stepsPerRevokedRow = 200;
/** Steps per key that LOCK reads from a lock's wait queue. */
export const stepsPerQueuedKey = 2_000;

// etcd

/** Steps to remove a key of an ended lease from the indexes, the lease and the history, apart from its bytes. */
export const stepsPerRevokedKey = 8_000;
/** Steps to write one key to a range response, excluding its bytes. */
export const stepsPerKeyValue = 400;
/** Steps to copy one key of a range for sorting, excluding its bytes. */
export const stepsPerCopiedKeyValue = 1_200;
/**
 * Steps to sort one deleted range, or to look up one key in a group of ranges, in the duplicate key check.
 */
export const stepsPerDuplicateCheck = 300;
/** Steps to sort one bound of a range comparison and to find its position among the keys. */
export const stepsPerCompareBound = 3_000;
/** Steps to add one numeric field of a key to a `Column` summary (etcd/range-compares.ts). */
export const stepsPerComparedNumber = 50;
/** Steps to add the value of a key to a `Column` summary, excluding its bytes. */
export const stepsPerComparedValue = 300;

// Extra work (`Execution.extraWork`), which engine versions before 8 ignore

/** Steps to search a large collection, per doubling of its size. */
const stepsPerSearchLevel = 55;
/** Steps per element that a push adds to a list or a pop with a count removes. */
export const stepsPerListEnd = 150;
/** Steps per field, value, member or score in the reply of HSCAN, SSCAN or ZSCAN. */
export const stepsPerScannedItem = 150;
/** Steps to find the position of an entry in a stream. */
export const stepsPerStreamSearch = 1_500;
/** Steps to decode a stream entry and format its ID. */
export const stepsPerListedEntry = 150;
/** Steps to find and update a consumer group and one of its consumers. */
export const stepsPerConsumerUpdate = 6_000;
/** Steps to compute the cells that cover the area of a geospatial search, and to find them in the index. */
export const stepsPerGeoSearch = 50_000;
/** Steps to convert between a score and the coordinates of a member. */
export const stepsPerGeoPoint = 500;
/** Steps for one pass over all registers of a HyperLogLog, to decode, encode or evaluate them. */
export const stepsPerRegisterPass = 30_000;
/** Steps to throw and catch the error for an invalid payload. Most are for its stack trace. */
export const stepsPerThrow = 25_000;
/** Steps to set up the encoder of DUMP and to write the footer. */
export const stepsPerDump = 1_200;

/** Returns the steps to find one element among `count` in a large collection. */
export function stepsOfSearch(count: number): number {
  return stepsPerSearchLevel * (32 - Math.clz32(count));
}

/**
 * Returns the steps to change `count` elements. The first is covered by the cost of the command and its key.
 */
export function stepsOfChanges(count: number): number {
  return count > 1 ? (count - 1) * stepsPerChange : 0;
}

/**
 * Callback that charges the steps that a long operation is about to use. It may throw to abort the operation.
 */
export type Spend = (steps: number) => void;

/** A `Spend` for work that is not counted. */
export const uncounted: Spend = () => {};
