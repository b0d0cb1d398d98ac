import type { Point } from "./points.ts";

/** The callback with which the simulator counts coverage points; undefined in production. */
let observer: ((point: Point) => void) | undefined;

/**
 * Reports that a rare state was reached. points.ts lists all such states, and the simulator counts them to
 * measure its coverage.
 *
 * In production a call only checks one variable. Even so, use it only for rare events or those that already
 * cost a message or a write, never once per command.
 */
export function reached(point: Point): void {
  observer?.(point);
}

/** Sets the callback that `reached` invokes in this thread. Pass undefined to remove it. */
export function observeReached(next: ((point: Point) => void) | undefined): void {
  observer = next;
}
