import { limits } from "../base/limits.ts";
import { introducedIn } from "./version.ts";

/**
 * The limits that decided the results of log entries before `introducedIn.productionSizes`. These values must
 * never change: a command that they rejected has to be rejected again when its entry is replayed.
 */
const originalLimits = {
  // Requests
  elementBytesMax: 8_388_608,
  argumentsMax: 65_536,
  commandWorkMax: 20_000_000,
  longArgumentsBytesMax: 1_107_296_256,
  listingBytesMax: 134_217_728,
  mgetBytesMax: 67_108_864,
  waitersMax: 65_536,
  waiterBytesMax: 16_384,

  // Transactions and scripts
  transactionWorkMax: 20_000_000,
  libraryLoadWorkMax: 20_000_000,
  scriptBytesMax: 262_144,

  // Individual commands
  lcsCellsMax: 4_194_304,
  keyPatternBytesMax: 1_024,
  spareGlobSteps: 0,
  dumpElementsMax: 100_000,
  etcdResponseBytesMax: 134_217_728,
};

/**
 * Limits of individual commands that apply only before `introducedIn.productionSizes`. General limits on CPU
 * cost and reply size replaced them.
 */
const removedLimits = {
  /** Total bytes of the sources of BITOP. */
  bitopBytesMax: 33_554_432,
  /** COUNT of the SCAN commands, and the reply size at which one call stops. */
  scanCountMax: 20_000,
  scanBytesMax: 1_048_576,
  /** Glob matching steps at which one call of a SCAN command stops. */
  scanStepsMax: 1_048_576,
  /** Expired keys that DBSIZE subtracts. */
  countedExpiredMax: 2_000,
  /** Lookups of a set operation or SORT, unless it is a read in slices. */
  setMembersMax: 1_000_000,
  /** Elements that BLMPOP and BZMPOP pop. */
  waitingPopMax: 10_000,
  /** Random elements that SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER pick. */
  drawsMax: 65_536,
  /** Number and bytes of the entries that XREADGROUP and XAUTOCLAIM deliver. */
  deliveredMax: 10_000,
  deliveredBytesMax: 33_554_432,
  /** Pending entries that XAUTOCLAIM examines. */
  claimedMax: 20_000,
  /** Pending entries that XREADGROUP delivers again, and items that XINFO STREAM FULL lists. */
  streamListingMax: 50_000,
  /** Pairs of an entry and a consumer group that a trim with DELREF or ACKED checks. */
  trimmedReferencesMax: 10_000,
};

/**
 * The limits that depend on the engine version (the version of the rules for applying log entries). `limits`
 * documents each one and has its current value.
 */
export type ReplicatedLimits = Readonly<typeof originalLimits & typeof removedLimits>;

const earlierLimits: ReplicatedLimits = { ...originalLimits, ...removedLimits };

/** Inherits from `limits`, so that a test can lower a limit there. */
const currentLimits: ReplicatedLimits = Object.assign(
  Object.create(limits satisfies typeof originalLimits),
  Object.fromEntries(Object.keys(removedLimits).map((name) => [name, Number.POSITIVE_INFINITY])),
);

/** Returns the limits under which an engine version applies log entries. */
export function limitsOf(version: number): ReplicatedLimits {
  return version >= introducedIn.productionSizes ? currentLimits : earlierLimits;
}
