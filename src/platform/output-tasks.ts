import type { Clock } from "./clock.ts";

/** The output tasks of the current call of `runWithOutput`, including those that have already run. */
let tasks: (() => void)[] | undefined;

/**
 * Runs `produce`, and then the output tasks that it has scheduled. This is for work at the end of an event loop
 * iteration, whose output would otherwise wait for the I/O of the next one.
 */
export function runWithOutput(produce: () => void): void {
  const outer = tasks;
  tasks = [produce];
  try {
    for (const task of tasks) task();
  } finally {
    tasks = outer;
  }
}

/**
 * Schedules a task that sends output for the end of this event loop iteration. If the same function has already run
 * there, it waits for the next iteration, so that continuous output cannot starve I/O.
 */
export function scheduleOutput(clock: Clock, task: () => void): void {
  if (tasks === undefined || tasks.includes(task)) clock.nextTurn(task);
  else tasks.push(task);
}
