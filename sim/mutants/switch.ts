/** Enables a bug in the `Planted` builds of this thread, until the result is disposed. Undefined enables none. */
export function enableBug(name: string | undefined): Disposable {
  Object.assign(globalThis, { plantedBug: name });
  return { [Symbol.dispose]: () => void enableBug(undefined) };
}

/** Returns a JavaScript expression that is true while the bug is enabled. */
export function conditionOf(name: string): string {
  return `globalThis.plantedBug === ${JSON.stringify(name)}`;
}
