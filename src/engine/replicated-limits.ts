import {
  budgetedBytesMin,
  commandHeapShare,
  growingHeapLimits,
  heapDivisors,
  idleHeapBytes,
  luaShare,
  memoryDivisors,
  unusedDivisors,
  youngHeapBytes,
} from "../base/limits/budgets.ts";
import { limits } from "../base/limits.ts";
import { rulesAt } from "./version.ts";

/**
 * The limits that decided the results of log entries before `introducedIn.generalLimits`. These values must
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
 * Limits of individual commands that apply only before `introducedIn.generalLimits`. General limits on CPU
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

/** Limits that apply only if a member has a memory limit. Otherwise the limits on work bound this memory. */
const budgetOnlyLimits = {
  /** Estimated memory for the result of one command, or for the new data of one script or transaction. */
  workingBytesMax: Number.POSITIVE_INFINITY,
  /** The same for all writes of one script or transaction and, with `introducedIn.freeMemoryBudgets`, its Lua values. */
  heldBytesMax: Number.POSITIVE_INFINITY,
  /** Published messages of one script or transaction and, before `introducedIn.freeMemoryBudgets`, its changed keys. */
  transactionChangesMax: Number.POSITIVE_INFINITY,
};

type BudgetName = keyof typeof memoryDivisors | keyof typeof heapDivisors | "heldBytesMax";

/**
 * The limits that depend on the engine version, or on the memory of the smallest member. `limits` documents each
 * one and has its highest value.
 */
export type ReplicatedLimits = Readonly<
  typeof originalLimits & typeof removedLimits & Record<BudgetName, number>
>;

/** The memory limit of a member's process and of its JavaScript heap, in bytes. Infinity lowers no limit. */
export interface MemberMemory {
  readonly processBytes: number;
  readonly heapBytes: number;
}

/** Inherits from `limits`, so that a test can lower a limit there. */
const currentLimits: ReplicatedLimits = Object.assign(
  Object.create(
    limits satisfies Omit<ReplicatedLimits, keyof (typeof removedLimits & typeof budgetOnlyLimits)>,
  ),
  budgetOnlyLimits,
  Object.fromEntries(Object.keys(removedLimits).map((name) => [name, Number.POSITIVE_INFINITY])),
);

const earlierLimits: ReplicatedLimits = Object.assign(
  Object.create(currentLimits),
  originalLimits,
  removedLimits,
);

/** Returns the limits under which an engine version applies log entries if no member has a memory limit. */
export function limitsOf(version: number): ReplicatedLimits {
  return rulesAt(version).generalLimits ? currentLimits : earlierLimits;
}

/** Returns the end of an error about a limit: advice if the memory of a member has lowered it, otherwise "". */
export function orMoreMemory(current: ReplicatedLimits, name: BudgetName): string {
  return current !== earlierLimits && current[name] < currentLimits[name]
    ? ", or give the members more memory"
    : "";
}

/** Returns V8's heap limit, of which a container's memory allows half for old objects. */
export function heapLimitOf({ processBytes, heapBytes }: MemberMemory): number {
  return Math.min(heapBytes, processBytes / 2 + youngHeapBytes);
}

/** Returns the limits of `introducedIn.freeMemoryBudgets` for a cluster whose smallest member has this memory, and uses `usedBytes`. */
export function limitsWithin(memory: MemberMemory, usedBytes: number): ReplicatedLimits {
  const raised: Record<keyof ReplicatedLimits, number> = fixedLimitsWithin(memory);
  if (raised === currentLimits) return raised;
  const { processBytes } = memory;
  const raise = (name: BudgetName, value: number): void => {
    raised[name] = Math.max(raised[name], Math.min(currentLimits[name], Math.floor(value)));
  };
  const unusedBytes = usedBytes < processBytes / 2 ? processBytes / 2 - usedBytes : 0;
  for (const [name, divisor] of Object.entries(unusedDivisors) as [BudgetName, number][])
    raise(name, raised[name] + unusedBytes / divisor);
  raise("heldBytesMax", raised.workingBytesMax + Math.max(processBytes, budgetedBytesMin) * luaShare);
  const freeHeapBytes = heapLimitOf(memory) - youngHeapBytes - idleHeapBytes;
  const objectBytes = freeHeapBytes * commandHeapShare;
  raise("scriptMemoryBytesMax", Math.min(objectBytes, raised.heldBytesMax / 2));
  // A member subtracts its watches from the heap that it reports, which must not fall below the assumed minimum.
  raise("watchesBytesMax", heapLimitOf(memory) - budgetedBytesMin / 2);
  const assumedHeapBytes = Math.min(4 * objectBytes, processBytes / 2 + unusedBytes);
  for (const name of growingHeapLimits) raise(name, assumedHeapBytes / heapDivisors[name]);
  return raised;
}

/** Returns the limits of `introducedIn.memoryBudgets`, which assume a full store. */
export function fixedLimitsWithin({ processBytes, heapBytes }: MemberMemory): ReplicatedLimits {
  const bytes = Math.max(processBytes, budgetedBytesMin);
  const heap = Math.max(Math.min(heapBytes, bytes / 2), budgetedBytesMin / 2);
  if (heap === Number.POSITIVE_INFINITY) return currentLimits;
  const lowered = Object.create(currentLimits);
  for (const [divisors, total] of [
    [memoryDivisors, bytes],
    [heapDivisors, heap],
  ] as const)
    for (const [name, divisor] of Object.entries(divisors))
      lowered[name] = Math.min(lowered[name], Math.floor(total / divisor));
  lowered.heldBytesMax = lowered.workingBytesMax;
  return lowered;
}
