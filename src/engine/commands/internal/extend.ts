import { limits } from "../../../base/limits.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { introducedIn } from "../../version.ts";
import { readCount } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";

/**
 * `KVORUM EXTEND now pause total` compensates for a pause in which clients could not renew anything. It adds
 * `pause` ms to the leases, sessions and partly replicated large arguments that would otherwise expire
 * before, or just after, `now`. That is a cluster time, like the timestamps of log entries. A lease gains at
 * most `total` ms between two renewals.
 *
 * With `OUTAGE`, the pause is a time without a leader, and `total` is the time that holders get to reconnect.
 * Only leases are extended then.
 *
 * The leader appends this command to the log before any entry with a timestamp after the pause.
 */
export const extendCommands: EngineCommands = {
  "kvorum|extend": { run: extend, since: introducedIn.pauseCompensation, allocates: "none", event: "none" },
};

function extend(x: Execution): void {
  const now = readCount(x, 2, 0, syntaxError);
  if (now === undefined) return;
  const pauseMs = readCount(x, 3, 0, syntaxError);
  if (pauseMs === undefined) return;
  const totalMs = readCount(x, 4, 0, syntaxError);
  if (totalMs === undefined) return;
  const { leases, sessions, longArguments } = x.state;
  if (x.args.count > 5) leases.extendAfterOutage(now, pauseMs, totalMs);
  else {
    const until = now + limits.renewalGraceMs;
    leases.extend({ now, until, pauseMs, totalMs });
    sessions.extend(until, pauseMs);
    longArguments.extend(until, pauseMs);
  }
  x.out.ok();
}
