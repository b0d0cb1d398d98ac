import { limits } from "../base/limits.ts";

/**
 * The limits for compiling and running a script. A log entry must always be replayed with its original
 * limits.
 */
export interface Rules {
  /** Whether Lua values, generated code, command arguments and function metadata have limits on their size. */
  readonly limitsSizes: boolean;
  /** Whether syntax levels and call frames are counted exactly, which permits the nesting that Redis accepts. */
  readonly allowsDeepNesting: boolean;
  /** Whether `ipairs`, `table.foreachi` and `cmsgpack.pack` read items in index order and without metamethods. */
  readonly iteratesRaw: boolean;
  /** Whether powers of zero and infinity, and subnormal powers, have the same results as in C. */
  readonly hasExactPowers: boolean;
  /** Whether a top-level call or return of a library counts as creating state. */
  readonly detectsStatefulCalls: boolean;
  /** Whether `os.clock` counts from the start of the script. */
  readonly startsClockAtZero: boolean;
  /** Whether `redis.REDIS_VERSION` is that of Redis 8 instead of Redis 7. */
  readonly reportsRedis8: boolean;
  /** Whether steps follow measured CPU time, including compilation and the fast paths of library functions. */
  readonly hasCalibratedCosts: boolean;
  /** Whether tables hash all bytes of a string key, instead of at most 32. This affects the order of `pairs`. */
  readonly hashesAllBytes: boolean;
  /** Whether comparing and searching strings is charged for the bytes read, instead of for the worst case. */
  readonly chargesBytesRead: boolean;
  /** Whether scripts have Valkey's `server` global, and the array metatable of cjson in Redis 8. */
  readonly hasExtendedApi: boolean;
  /** Whether numbers in command arguments, and the errors of the `redis` table, have the text of Redis 8. */
  readonly hasRedis8Texts: boolean;
  /** Whether `s = s .. x` is charged for the appended bytes, instead of for the whole result. */
  readonly hasLinearAppends: boolean;
  /** Whether scripts and functions may declare the flag `allow-key-locking` of Upstash, which has no effect. */
  readonly allowsKeyLocking: boolean;
  /** Maximum total size of the active call frames, in machine words. */
  readonly depthWords: number;
  /**
   * While the remaining call depth (`budget.depth`, in machine words) is above this, `return f(…)` skips
   * tail-call elimination, because an ordinary call is faster.
   */
  readonly tailDepth: number;
  /** Maximum native stack use, in machine words. */
  readonly stackWords: number;
  readonly memoryBytes: number;
  readonly stringLengthMax: number;
  /**
   * Extra steps (deterministic units of CPU cost) allowed beyond the budget when replaying old entries, for
   * work that release 0.1.0 did not count or check.
   */
  readonly overdraft: number;
}

export const currentRules: Rules = {
  limitsSizes: true,
  allowsDeepNesting: true,
  iteratesRaw: true,
  hasExactPowers: true,
  detectsStatefulCalls: true,
  startsClockAtZero: true,
  reportsRedis8: true,
  hasCalibratedCosts: true,
  hashesAllBytes: true,
  chargesBytesRead: true,
  hasExtendedApi: true,
  hasRedis8Texts: true,
  hasLinearAppends: true,
  allowsKeyLocking: true,
  depthWords: limits.scriptFrameWordsMax,
  tailDepth: limits.scriptFrameWordsMax - 100_000,
  stackWords: limits.scriptStackWordsMax,
  memoryBytes: limits.scriptMemoryBytesMax,
  stringLengthMax: limits.scriptStringLengthMax,
  overdraft: 0,
};

/** The rules for replaying log entries of release 0.3.0. */
export const quadraticAppendRules: Rules = {
  ...currentRules,
  hasLinearAppends: false,
  allowsKeyLocking: false,
};

/** The rules for replaying log entries of release 0.2.0. */
export const sampledHashRules: Rules = {
  ...quadraticAppendRules,
  hashesAllBytes: false,
  chargesBytesRead: false,
  hasExtendedApi: false,
  hasRedis8Texts: false,
};

/**
 * Limits for replaying log entries of release 0.1.0, which limited only steps, call depth and string length. The other
 * limits are so high that they only stop scripts that would have crashed or hung that release.
 */
export const legacyRules: Rules = {
  limitsSizes: false,
  allowsDeepNesting: false,
  iteratesRaw: false,
  hasExactPowers: false,
  detectsStatefulCalls: false,
  startsClockAtZero: false,
  reportsRedis8: false,
  hasCalibratedCosts: false,
  hashesAllBytes: false,
  chargesBytesRead: false,
  hasExtendedApi: false,
  hasRedis8Texts: false,
  hasLinearAppends: false,
  allowsKeyLocking: false,
  depthWords: 60_000,
  tailDepth: 20_000,
  stackWords: 100_000,
  memoryBytes: 1.5 * 2 ** 30,
  stringLengthMax: 8_388_608,
  overdraft: 60e9,
};
