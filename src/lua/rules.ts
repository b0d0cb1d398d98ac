import { limits } from "../base/limits.ts";

/**
 * The limits for compiling and running a script. A log entry must always be replayed with its original
 * limits.
 */
export interface Rules {
  /**
   * True for the rules of release 0.1.0, which old log entries need in order to replay with their original
   * results.
   */
  readonly isLegacy: boolean;
  /** Whether tables hash all bytes of a string key, instead of at most 32. This affects the order of `pairs`. */
  readonly hashesAllBytes: boolean;
  /** Whether comparing and searching strings is charged for the bytes read, instead of for the worst case. */
  readonly chargesBytesRead: boolean;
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
  isLegacy: false,
  hashesAllBytes: true,
  chargesBytesRead: true,
  depthWords: limits.scriptFrameWordsMax,
  tailDepth: limits.scriptFrameWordsMax - 100_000,
  stackWords: limits.scriptStackWordsMax,
  memoryBytes: limits.scriptMemoryBytesMax,
  stringLengthMax: limits.scriptStringLengthMax,
  overdraft: 0,
};

/** The rules for replaying log entries of release 0.2.0. */
export const sampledHashRules: Rules = { ...currentRules, hashesAllBytes: false, chargesBytesRead: false };

/**
 * Limits for replaying log entries of release 0.1.0, which limited only steps, call depth and string length. The other
 * limits are so high that they only stop scripts that would have crashed or hung that release.
 */
export const legacyRules: Rules = {
  isLegacy: true,
  hashesAllBytes: false,
  chargesBytesRead: false,
  depthWords: 60_000,
  tailDepth: 20_000,
  stackWords: 100_000,
  memoryBytes: 1.5 * 2 ** 30,
  stringLengthMax: 8_388_608,
  overdraft: 60e9,
};
