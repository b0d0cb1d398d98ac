import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { advancedTimeRow } from "../../state/stored-settings.ts";
import { introducedIn } from "../../version.ts";
import { readCount } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";

/**
 * `KVORUM ADVANCE ms` moves cluster time and wall time forward. Sessions and partly replicated arguments keep
 * their remaining time, because their owners follow the real clock.
 *
 * Later entries remove what has expired. The reply is 1 while they have something to remove, and otherwise 0.
 */
export const advanceCommands: EngineCommands = {
  "kvorum|advance": { run: advance, since: introducedIn.advancedTime, allocates: "request", event: "none" },
};

function advance(x: Execution): void {
  const ms = readCount(x, 2, 0, syntaxError);
  if (ms === undefined) return;
  const { state, out } = x;
  const { settings, context } = state;
  const totalMs = settings.advancedMs + ms;
  if (totalMs > limits.advancedMsMax) {
    out.error(`ERR time can be advanced by at most ${limits.advancedMsMax} ms in total: use a smaller value`);
    return;
  }
  if (ms > 0) {
    state.sessions.extend(Number.POSITIVE_INFINITY, ms);
    state.longArguments.extend(Number.POSITIVE_INFINITY, ms);
    context.now += ms;
    context.estimate = context.now;
    state.writeTimes.record(state.revision, context.now);
    settings.set(new Map([[advancedTimeRow, String(totalMs)]]), 0, false);
  }
  out.integer(state.isDue(context.now) || state.waiters.earliest <= context.now ? 1 : 0);
}
