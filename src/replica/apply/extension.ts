import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";

/** Returns the time after which a command counts as hung, so that its member is no longer excused. */
export function commandMsMaxOf({ scriptTime }: Engine): number {
  return Math.max(limits.hungCommandMsMin, limits.hungCommandFactor * scriptTime.limitMs);
}

/** Whether a lease, session or split argument expires too soon after cluster time `timeMs` to be renewed. */
export function needsExtension({ leases, sessions, longArguments }: Engine, timeMs: number): boolean {
  const earliest = Math.min(leases.earliest, sessions.earliestDeadline, longArguments.earliestDeadline);
  return earliest <= timeMs + limits.renewalGraceMs;
}

/** Returns the KVORUM EXTEND command for a pause of `pauseMs` that lasted until cluster time `timeMs`. */
export function extensionCommand(engine: Engine, timeMs: number, pauseMs: number): Arguments {
  return encodeExtend(timeMs, Math.ceil(pauseMs), commandMsMaxOf(engine));
}

/** Returns the KVORUM EXTEND command for an outage of `outageMs` that lasted until cluster time `timeMs`. */
export function outageCommand(timeMs: number, outageMs: number, graceMs: number): Arguments {
  return encodeExtend(timeMs, outageMs, graceMs, "OUTAGE");
}

function encodeExtend(...args: readonly (number | string)[]): Arguments {
  return encodeArguments(["KVORUM", "EXTEND", ...args].map((arg) => Buffer.from(String(arg))));
}
