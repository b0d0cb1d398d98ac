/**
 * The lowest excess over a container's default maxmemory since the data was loaded. A store that was restarted in a
 * smaller container can already be above the usual margin, and its workers need some memory to drain it.
 */
export class InheritedExcess {
  bytes = 0;
  #limitBytes = 0;

  /** Records the current excess over the limit. `isLoading` means that the data is not complete yet. */
  update(limitBytes: number, excessBytes: number, isLoading: boolean): void {
    const isNew = isLoading || limitBytes !== this.#limitBytes;
    this.bytes = isNew ? excessBytes : Math.min(this.bytes, excessBytes);
    this.#limitBytes = isLoading ? 0 : limitBytes;
  }
}
