import { type Clock, systemClock, yieldToEventLoop } from "../../src/platform/clock.ts";

let installed: readonly Clock[] = [];

/** Returns the clock of the current test: its `VirtualTime` if it has one, or else the system clock. */
export function testClock(): Clock {
  return installed.at(-1) ?? systemClock;
}

/** Makes `clock` the test's clock until the returned function is called. */
export function installClock(clock: Clock): () => void {
  installed = [...installed, clock];
  return () => {
    installed = installed.filter((other) => other !== clock);
  };
}

/** Resolves in the next event loop iteration of the test's clock. */
export function nextTurn(): Promise<void> {
  return yieldToEventLoop(testClock());
}
