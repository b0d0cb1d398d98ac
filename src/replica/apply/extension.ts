import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";

/**
 * Returns the time after which a command counts as hung. Until then, other members treat the member that it
 * blocks as busy rather than down.
 */
export function commandMsMaxOf({ scriptTime }: Engine): number {
  return Math.max(limits.hungCommandMsMin, limits.hungCommandFactor * scriptTime.limitMs);
}

/**
 * Whether a lease, a session or a partly logged large argument expires too soon after `timeMs` to be renewed.
 * `timeMs` is in cluster time.
 */
export function needsExtension({ leases, sessions, longArguments }: Engine, timeMs: number): boolean {
  const earliest = Math.min(leases.earliest, sessions.earliestDeadline, longArguments.earliestDeadline);
  return earliest <= timeMs + limits.renewalGraceMs;
}

/**
 * Returns the KVORUM EXTEND command that extends leases and sessions after the node could not serve clients
 * for `pauseMs`, until cluster time `timeMs`.
 */
export function extensionCommand(engine: Engine, timeMs: number, pauseMs: number): Arguments {
  return encodeExtend(timeMs, Math.ceil(pauseMs), commandMsMaxOf(engine));
}

/**
 * Returns the KVORUM EXTEND command that extends leases after the cluster had no leader for `outageMs`, until
 * cluster time `timeMs`.
 */
export function outageCommand(timeMs: number, outageMs: number, graceMs: number): Arguments {
  return encodeExtend(timeMs, outageMs, graceMs, "OUTAGE");
}

/** Returns the KVORUM EXTEND command that adds `downtimeMs` to the sessions that would end by `timeMs`, and nothing to leases. */
export function downtimeCommand(timeMs: number, downtimeMs: number): Arguments {
  return encodeExtend(timeMs, downtimeMs, 0);
}

function encodeExtend(...args: readonly (number | string)[]): Arguments {
  return encodeArguments(["KVORUM", "EXTEND", ...args].map((arg) => Buffer.from(String(arg))));
}
