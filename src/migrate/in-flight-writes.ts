/**
 * The limits on in-flight writes and bytes. They are below the cluster client's own limits, and high enough
 * to keep the cluster busy.
 */
const writesMax = 8_192;
const bytesMax = 16_777_216; // 16 MiB

/**
 * Tracks writes that are awaiting a reply, so that a producer that is faster than the cluster can wait for
 * capacity.
 */
export class InFlightWrites {
  #writes = 0;
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;
  /** The callbacks of callers waiting for a write to finish. */
  readonly #waiting: (() => void)[] = [];

  /** `count` is the number of writes that the promise stands for. */
  add(bytes: number, write: Promise<unknown>, count: number = 1): void {
    this.#writes += count;
    this.#bytes += bytes;
    const isOver = (): void => {
      this.#writes -= count;
      this.#bytes -= bytes;
      for (const wake of this.#waiting.splice(0)) wake();
    };
    write.then(isOver, (error: unknown) => {
      this.#failure ??= { error };
      isOver();
    });
  }

  /** Resolves when there is capacity for more writes. Rejects if a write has failed. */
  waitForCapacity(): Promise<void> {
    return this.#until(() => this.#writes < writesMax && this.#bytes < bytesMax);
  }

  /** Resolves when all writes have finished. Rejects if one has failed. */
  end(): Promise<void> {
    return this.#until(() => this.#writes === 0);
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (this.#failure === undefined && !isReached())
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
