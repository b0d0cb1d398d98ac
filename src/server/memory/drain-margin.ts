/** The fraction by which the consumers of a queue or stream may exceed the default maxmemory, to drain it. */
export const drainMarginShare = 0.125;
/** The fraction that they may add to a store that was further above the limit from the start. */
const inheritedMarginShare = 1 / 32;
/** No margin exceeds this fraction, which leaves a quarter of the container to the process. Without it, each restart would add to the margin. */
const marginShareMax = 0.5;

/**
 * The bytes by which consumers may exceed a container's default maxmemory. A store that was restarted in a smaller
 * container can already be above the usual margin, and its workers need some memory to drain it.
 */
export class DrainMargin {
  #limitBytes = 0;
  /** The lowest excess over `#limitBytes` since the data was loaded. */
  #inheritedBytes = 0;

  /** Records the current excess over the limit. `isLoading` means that the data is not complete yet. */
  update(limitBytes: number, excessBytes: number, isLoading: boolean): void {
    const isNew = isLoading || limitBytes !== this.#limitBytes;
    this.#inheritedBytes = isNew ? excessBytes : Math.min(this.#inheritedBytes, excessBytes);
    this.#limitBytes = isLoading ? 0 : limitBytes;
  }

  bytesAbove(limitBytes: number): number {
    const inheritedBytes = this.#inheritedBytes + limitBytes * inheritedMarginShare;
    return Math.min(Math.max(limitBytes * drainMarginShare, inheritedBytes), limitBytes * marginShareMax);
  }
}
