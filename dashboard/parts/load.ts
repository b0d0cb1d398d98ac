import { useEffect, useState } from "preact/hooks";

export interface Loaded<T> {
  /** The latest result, which remains while the next one loads. Undefined until the first has arrived. */
  readonly data: T | undefined;
  readonly error: unknown;
  reload(): void;
  /** Replaces `data` until the next result arrives. */
  update(data: T): void;
}

/**
 * Calls `load` whenever one of `inputs` changes, and again `pollMs` after each result if that is given. A long
 * `load` can stop once `isWanted` returns false.
 */
export function useLoad<T>(
  load: (isWanted: () => boolean) => Promise<T>,
  inputs: readonly unknown[],
  pollMs?: number,
): Loaded<T> {
  const [state, setState] = useState<Pick<Loaded<T>, "data" | "error">>({
    data: undefined,
    error: undefined,
  });
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    let isWanted = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const run = async (): Promise<void> => {
      try {
        const data = await load(() => isWanted);
        if (isWanted) setState({ data, error: undefined });
      } catch (error) {
        if (isWanted) setState(({ data }) => ({ data, error }));
      }
      if (isWanted && pollMs !== undefined) timer = setTimeout(() => void run(), pollMs);
    };
    void run();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [...inputs, reloads]);
  return {
    ...state,
    reload: () => setReloads((count) => count + 1),
    update: (data) => setState({ data, error: undefined }),
  };
}

/** Returns `value` once it has stopped changing, so that a search starts after a pause in typing. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 200);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
