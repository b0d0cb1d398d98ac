import { useReducer, useState } from "preact/hooks";
import { login } from "../cluster/login.ts";

/** Component state by name. */
export type StateStore = Map<string, unknown>;

/** The searches and selections of all views. They may contain secrets, so they are only kept in memory. */
export const viewState: StateStore = new Map();
login.onLogout(() => viewState.clear());

/** Like `useState`, but a value that has been set is still there when the component is mounted again. */
export function useRetained<T>(name: string, initial: T, store = viewState): [T, (value: T) => void] {
  const [first] = useState(initial);
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const set = (value: T): void => {
    store.set(name, value);
    redraw(undefined);
  };
  return [store.has(name) ? (store.get(name) as T) : first, set];
}
