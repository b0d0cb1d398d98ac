/**
 * The cost of each operation in steps. A step is about one nanosecond, measured in a database larger than the CPU caches;
 * `npm run bench -- --only command-cost` compares the counts with real time. The Lua interpreter has its own costs.
 *
 * Step counts decide where a transaction or script is aborted, so they are part of the replicated behaviour: they depend only
 * on requests and values, never on a clock or a memory address, and changing one requires a new engine version.
 */

// Requests

/** Each command. */
export const stepsPerCommand = 600;
/** Each key that a request names. */
export const stepsPerKey = 500;
/** Each argument of a request. */
export const stepsPerArgument = 100;

// Keys and databases

/** Each key that SCAN, KEYS or RANDOMKEY visits. */
export const stepsPerWalkedKey = 500;
/** Each step of `Glob` while it matches a key against a pattern. */
export const stepsPerPatternStep = 2;
/** Sampling the keys from which RANDOMKEY picks one. */
export const stepsPerRandomKey = 8_000;
/** Releasing the pages of a database, regardless of how many keys it has. */
export const stepsPerFlush = 30_000;
/** Each element that DUMP encodes or RESTORE decodes. */
export const stepsPerDumpedElement = 200;
/** Each byte of such an element, including the checksum. */
export const stepsPerDumpedByte = 4;

// Strings, bitmaps and HyperLogLog

/** Each cell of the table that LCS fills. */
export const stepsPerCell = 4;
/** Adding two long doubles of ordinary size. */
export const stepsPerFloatSum = 10_000;
/** Each binary place of the larger exponent in such a sum. There may be thousands. */
export const stepsPerAddedFloatBit = 50;
/** Each binary place of the exponent and digits of a long double that is parsed. */
export const stepsPerParsedFloatBit = 10;
/** Bits that BITCOUNT and BITPOS scan in one step, and that BITOP reads from each value. */
export const bitsPerStep = 32;
/** Each BITFIELD operation, in addition to its arguments: 64-bit numbers are BigInts. */
export const stepsPerBitfieldOperation = 800;
/** Reading all registers of one HyperLogLog in PFCOUNT or PFMERGE. */
export const stepsPerSketch = 16_000;
/** Each register that PFMERGE raises in the sparse encoding. */
export const stepsPerSparseRegister = 100;
/** Each register in the reply of PFDEBUG. */
export const stepsPerListedRegister = 30;

// Collections

/** Each element that a command reads or skips. */
export const stepsPerElement = 50;
/** The typical total for one short element. Converts limits.elementsPerSlice to steps. */
export const stepsPerShortElement = 400;
/** Each byte of an element that is hashed. Copying a byte costs one step. */
export const stepsPerHashedByte = 2;
/** Looking up one element in a large collection. */
export const stepsPerLookup = 400;
/** Each element that a linear search through a packed collection compares. */
export const stepsPerSearchedElement = 4;
/** Adding, removing or moving one element in a large hash or sorted set. */
export const stepsPerChange = 1_000;
/** Each element that LREM removes, including the seek back to its position. */
export const stepsPerListRemoval = 250;
/** Picking one element at random, including the seek to it. */
export const stepsPerDraw = 400;
/** Each member that SPOP or SRANDMEMBER picks with a count, in addition to `stepsPerDraw`. */
export const stepsPerSetDraw = 250;
/** Setting or removing the TTL of one hash field. */
export const stepsPerDeadline = 2_500;
/** Each element that is appended to a tree under construction. */
export const stepsPerBuiltElement = 150;
/** Each byte of such an element. It goes to newly mapped memory, and shared prefixes also go to inner nodes. */
export const stepsPerBuiltByte = 2;
/** Formatting one score as text. */
export const stepsPerScore = 200;
/** Testing whether one member of a geospatial index is within an area. */
export const stepsPerGeoMember = 300;
/** Formatting a distance, a geohash or a pair of coordinates as text. */
export const stepsPerGeoNumber = 2_000;

// Sorting

/** Copying one element for SORT and computing its weight. */
export const stepsPerSortedElement = 250;
/** Reading one key through a BY or GET pattern. */
export const stepsPerPatternKey = 1_000;
/** Reading one 32-bit word of an item in the radix sort. */
export const stepsPerRadixWord = 20;
/** Moving one item in one pass of the radix sort. */
export const stepsPerRadixMove = 10;
/** Each bucket in one pass of the radix sort. */
export const stepsPerRadixBucket = 4;

// Scripts

/** Each byte of a script that is compiled. */
export const stepsPerCompiledByte = 100;
/** Each byte of a function library that is compressed or decompressed. */
export const stepsPerPackedByte = 4;
/** Copying a message that a script publishes, and finding its subscribers. */
export const stepsPerMessage = 2_000;
/** A call of `redis.log`, in addition to its bytes. All members count it, whether or not they write the line. */
export const stepsPerLogLine = 5_000;

// History, leases and locks

/** Finding one changed key in the history and in its database, in addition to the bytes of the key. */
export const stepsPerChangedKey = 4_000;
/** Each table row that LEASE REVOKE removes. The lease and each of its keys have two. */
export const stepsPerRevokedRow = 200;
/** Each key in the queue of a lock that LOCK reads. */
export const stepsPerQueuedKey = 2_000;

// etcd

/** Writing one key to a range response, in addition to its bytes. */
export const stepsPerKeyValue = 400;
/** Copying one key of a range for sorting, in addition to its bytes. */
export const stepsPerCopiedKeyValue = 1_200;
/** Sorting one range, or looking up one key in one group, in the check for duplicate keys. */
export const stepsPerDuplicateCheck = 300;
/** Sorting one bound of a range comparison and finding its position among the keys. */
export const stepsPerCompareBound = 3_000;
/** Adding one numeric field of one key to the column of a range comparison. */
export const stepsPerComparedNumber = 50;
/** Adding the value of one key to such a column, in addition to its bytes. */
export const stepsPerComparedValue = 300;
/**
 * Each operation of a transaction that release 0.1.0 may execute. Allows about 50,000;
 * that release overflows its stack at about 120,000 nested deletes.
 */
export const stepsPerLegacyOperation = 20_000;

/** Steps for changing `count` elements. The first one is included in the cost of the command and its key. */
export function stepsOfChanges(count: number): number {
  return count > 1 ? (count - 1) * stepsPerChange : 0;
}

/** Receives the steps that a long operation is about to take. It may throw to stop the operation. */
export type Spend = (steps: number) => void;

/** A `Spend` for work that is not counted. */
export const uncounted: Spend = () => {};
