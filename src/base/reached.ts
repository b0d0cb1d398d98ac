/** The callback with which the simulator counts coverage points; undefined in production. */
let observer: ((point: string) => void) | undefined;

/**
 * Reports that a rare state was reached. The simulator counts these states to measure its coverage, and a test
 * checks that sim/run/points.ts lists each of them.
 *
 * In production a call only checks one variable. Even so, use it only for rare events or those that already
 * cost a message or a write, never once per command.
 */
export function reached(point: string): void {
  observer?.(point);
}

/** Sets the callback that `reached` invokes in this thread. Pass undefined to remove it. */
export function observeReached(next: ((point: string) => void) | undefined): void {
  observer = next;
}
