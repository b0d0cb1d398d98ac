import { useEffect, useMemo, useState } from "preact/hooks";
import { Failure } from "../cluster/ask.ts";
import { clock } from "./format.ts";

export interface Loaded<T> {
  /** The latest result, which remains while the next one loads. Undefined until the first has arrived. */
  readonly data: T | undefined;
  readonly error: unknown;
  reload(): void;
  /** Replaces `data` until the next result arrives. */
  update(data: T): void;
}

interface State<T> extends Pick<Loaded<T>, "data" | "error"> {
  readonly loadedMs: number;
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
  const [state, setState] = useState<State<T>>({ data: undefined, error: undefined, loadedMs: 0 });
  const [reloads, setReloads] = useState(0);
  useEffect(() => {
    let isWanted = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const run = async (): Promise<void> => {
      try {
        const data = await load(() => isWanted);
        if (isWanted) setState({ data, error: undefined, loadedMs: Date.now() });
      } catch (error) {
        if (isWanted) setState((last) => ({ ...last, error }));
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
    data: state.data,
    error: useMemo(() => errorOf(state), [state]),
    reload: () => setReloads((count) => count + 1),
    update: (data) => setState({ data, error: undefined, loadedMs: Date.now() }),
  };
}

/** Adds the age of the data that remains to the error of a request. */
function errorOf({ data, error, loadedMs }: State<unknown>): unknown {
  if (data === undefined || !(error instanceof Failure)) return error;
  const message = `${error.message.replace(/\.$/, "")}. The data shown is from ${clock(loadedMs)}.`;
  return new Failure(message, error.status, error.refusal);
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
