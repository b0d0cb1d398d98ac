/** Bytes that may be under way when more writes are begun: less than a client of a cluster accepts, and enough to keep it busy. */
const writesMax = 8_192;
const bytesMax = 16_777_216; // 16 MiB

/** Writes that have no reply yet. Whoever makes more of them than the cluster takes waits for room. */
export class Underway {
  #writes = 0;
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;
  /** Wakes those that wait. */
  readonly #waiting: (() => void)[] = [];

  add(bytes: number, write: Promise<void>): void {
    this.#writes++;
    this.#bytes += bytes;
    const isOver = (): void => {
      this.#writes--;
      this.#bytes -= bytes;
      for (const wake of this.#waiting.splice(0)) wake();
    };
    write.then(isOver, (error: unknown) => {
      this.#failure ??= { error };
      isOver();
    });
  }

  /** Resolves when more may be added. Rejects if a write has failed. */
  room(): Promise<void> {
    return this.#until(() => this.#writes < writesMax && this.#bytes < bytesMax);
  }

  /** Resolves when no write is left. Rejects if one has failed. */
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
