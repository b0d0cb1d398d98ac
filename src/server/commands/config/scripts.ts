import type { Parameter } from "./parameters.ts";
import { readNumber } from "./values.ts";

export const scriptTimeNames: readonly string[] = ["busy-reply-threshold", "lua-time-limit"];

/** How long scripts may take, under both of Redis' names. It is state of the cluster: `setThroughLog` changes it. */
export const scriptParameters: readonly Parameter[] = scriptTimeNames.map((name) => ({
  name,
  read: ({ replica }) => String(replica.store.scripting.limitMs),
  change: (text) => {
    const reading = readNumber(text, 0, Number.MAX_SAFE_INTEGER);
    return "problem" in reading ? reading.problem : () => {};
  },
}));
