/** What a bare server does with a key and a value, which are given as ranges of `bytes`. */
export interface Store {
  set(bytes: Buffer, keyAt: number, keyEnd: number, valueAt: number, valueEnd: number): void;
  /** Returns the value as Latin-1 text. */
  get(bytes: Buffer, keyAt: number, keyEnd: number): string | undefined;
}

export type StoreName = "none" | "map";

const fixedValue = "x".repeat(64);

/** Keeps nothing, and returns the same value for every key. No real store can be faster. */
const none: Store = { set: () => {}, get: () => fixedValue };

const values = new Map<string, string>();

/** The simplest real store. */
const map: Store = {
  set(bytes, keyAt, keyEnd, valueAt, valueEnd) {
    values.set(bytes.toString("latin1", keyAt, keyEnd), bytes.toString("latin1", valueAt, valueEnd));
  },
  get: (bytes, keyAt, keyEnd) => values.get(bytes.toString("latin1", keyAt, keyEnd)),
};

export const stores: Readonly<Record<StoreName, Store>> = { none, map };
