import { useLayoutEffect, useReducer } from "preact/hooks";

/** Observable state that notifies its listeners when it changes. */
export class Signal {
  readonly #listeners = new Set<() => void>();

  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  protected changed(): void {
    for (const listener of this.#listeners) listener();
  }
}

/** Re-renders the calling component whenever `signal` changes. */
export function useSignal<S extends Signal | undefined>(signal: S): S {
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  useLayoutEffect(() => signal?.listen(() => redraw(undefined)), [signal]);
  return signal;
}
