import { limits } from "../base/limits.ts";

/** The limits under which a script is compiled and executed. A log entry must always be applied under the same rules. */
export interface Rules {
  /**
   * True for the rules of release 0.1.0, which old log entries need in order to replay with their original
   * results.
   */
  readonly isLegacy: boolean;
  /** Maximum total size of the active call frames, in machine words. */
  readonly depthWords: number;
  /** While `budget.depth` is above this, `return f(…)` is an ordinary call, which is faster than a tail call. */
  readonly tailDepth: number;
  /** Maximum native stack use, in machine words. */
  readonly stackWords: number;
  readonly objectBytes: number;
  readonly stringBytes: number;
  /** Steps that a script may take beyond its budget, for work that release 0.1.0 did not count or did not check. */
  readonly overdraft: number;
}

export const currentRules: Rules = {
  isLegacy: false,
  depthWords: limits.scriptFrameWordsMax,
  tailDepth: limits.scriptFrameWordsMax - 100_000,
  stackWords: limits.scriptStackWordsMax,
  objectBytes: limits.scriptObjectBytesMax,
  stringBytes: limits.scriptStringBytesMax,
  overdraft: 0,
};

/** Release 0.1.0 limited only the steps and the depth. The other values here only stop scripts that crashed it or hung it. */
export const legacyRules: Rules = {
  isLegacy: true,
  depthWords: 60_000,
  tailDepth: 20_000,
  stackWords: 100_000,
  objectBytes: 2 ** 30,
  stringBytes: 2 ** 30,
  overdraft: 60e9,
};
