/**
 * The lowest excess over a limit since the data was loaded, or the limit changed. A store that was restarted in a
 * smaller container can already be above the usual margin, and its workers need some memory to drain it.
 */
export class InheritedExcess {
  bytes = 0;
  #limitBytes = 0;

  /** Records the current excess over the limit. With `restarts`, this call and the next discard the earlier minimum. */
  update(limitBytes: number, excessBytes: number, restarts: boolean): void {
    const isNew = restarts || limitBytes !== this.#limitBytes;
    this.bytes = isNew ? excessBytes : Math.min(this.bytes, excessBytes);
    this.#limitBytes = restarts ? 0 : limitBytes;
  }
}
