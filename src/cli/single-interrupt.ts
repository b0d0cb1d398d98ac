import { type Clock, systemClock } from "../platform/clock.ts";

/** A SIGINT this soon after another one is taken for the same key press. */
const duplicateMs = 200;

type SignalListener = (signal: NodeJS.Signals) => void;

/**
 * Wraps a signal listener so that it is called once for each Ctrl-C. Under `npm start` or `npx`, the process can
 * receive SIGINT from both the terminal and npm, and a second signal would abort its shutdown.
 */
export function oncePerInterrupt(
  listener: SignalListener,
  clock: Pick<Clock, "monotonicMs"> = systemClock,
): SignalListener {
  let interruptedMs = Number.NEGATIVE_INFINITY;
  return (signal) => {
    if (signal === "SIGINT" && clock.monotonicMs() - interruptedMs < duplicateMs) return;
    listener(signal);
    if (signal === "SIGINT") interruptedMs = clock.monotonicMs();
  };
}
