import type { Glob } from "../base/glob.ts";
import { limits } from "../base/limits.ts";

/**
 * Matches glob patterns against channel names with limited CPU time. Each match may take a small number of
 * steps (pattern elements compared). Longer matches draw on a budget that all matches share.
 */
export class ChannelMatcher {
  #extraSteps: number = limits.channelGlobExtraStepsMax;
  readonly #onFirstUse: () => void;

  /** `onFirstUse` is called when a match first draws on the shared budget after a reset. */
  constructor(onFirstUse: () => void = () => {}) {
    this.#onFirstUse = onFirstUse;
  }

  /**
   * Returns whether a pattern matches a channel, or undefined if the step budget ran out. Unlike in KEYS, `*`
   * does not match the empty name.
   */
  matches(glob: Glob, channel: Buffer): boolean | undefined {
    if (channel.length === 0 && glob.isAll) return false;
    glob.steps = 0;
    glob.gaveUp = false;
    const isMatch = glob.matches(channel, 0, channel.length, limits.channelGlobSteps + this.#extraSteps);
    if (glob.steps <= limits.channelGlobSteps) return isMatch;
    if (this.#extraSteps === limits.channelGlobExtraStepsMax) this.#onFirstUse();
    this.#extraSteps = Math.max(0, this.#extraSteps + limits.channelGlobSteps - glob.steps);
    return glob.gaveUp ? undefined : isMatch;
  }

  /** Refills the shared step budget. */
  reset(): void {
    this.#extraSteps = limits.channelGlobExtraStepsMax;
  }
}
