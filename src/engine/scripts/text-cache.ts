/**
 * A cache of values derived from script texts, limited by entry count and total bytes. Evicts the oldest
 * entry first.
 */
export class TextCache<T, Key = string> {
  readonly #entries = new Map<Key, { readonly value: T; readonly bytes: number }>();
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(entriesMax: number, bytesMax: number) {
    this.#entriesMax = entriesMax;
    this.#bytesMax = bytesMax;
  }

  get(key: Key): T | undefined {
    return this.#entries.get(key)?.value;
  }

  /** Adds an entry, and evicts older ones down to `bytesMax`. */
  set(key: Key, value: T, bytes: number, bytesMax: number = this.#bytesMax): void {
    this.#delete(key);
    if (bytes > this.#bytesMax) return;
    this.#entries.set(key, { value, bytes });
    this.#bytes += bytes;
    for (const oldest of this.#entries.keys()) {
      if (this.#entries.size <= this.#entriesMax && (this.#bytes <= bytesMax || oldest === key)) break;
      this.#delete(oldest);
    }
  }

  #delete(key: Key): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
  }
}
