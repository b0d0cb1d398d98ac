import { type Address, parseAddress } from "../../base/address.ts";
import type { ReplyError } from "../../protocol/reply.ts";

/** What an error reply means for the operation. */
export type Outcome =
  /** The command was not executed and must be sent to another node. */
  | { readonly type: "elsewhere"; readonly leader: Address | undefined }
  /** The command was not executed, but may succeed later. */
  | { readonly type: "refused" }
  /**
   * The command may have been executed, so a write can be retried only if it has a session sequence number.
   */
  | { readonly type: "unknown" }
  /** The server does not know the session of the write. */
  | { readonly type: "noSession" }
  /** The command was not executed, because the space that all sessions share is used up. */
  | { readonly type: "sessionsFull" }
  /** The server has not cached the script that EVALSHA names. */
  | { readonly type: "noScript" }
  /** The error is final and is returned to the caller. */
  | { readonly type: "final" };

const elsewhere: Outcome = { type: "elsewhere", leader: undefined };
const refused: Outcome = { type: "refused" };
const unknown: Outcome = { type: "unknown" };

const byCode: ReadonlyMap<string, Outcome> = new Map<string, Outcome>([
  ["CLUSTERDOWN", refused],
  ["NOREPLICAS", refused],
  ["LOADING", refused],
  ["BUSY", refused],
  ["MISCONF", refused],
  ["TRYAGAIN", refused],
  // Error codes that only Redis returns.
  ["MASTERDOWN", refused],
  ["READONLY", elsewhere],
  ["UNKNOWN_OUTCOME", unknown],
  ["NOSESSION", { type: "noSession" }],
]);
const final: Outcome = { type: "final" };
/** An IPv6 address without brackets, as Redis writes it in MOVED: ::1:6379. */
const bareIpv6 = /^([^[\]]*:[^[\]]*):(\d+)$/;
/** The location that the server appends to an error that was raised in a script or function. */
const raisedByScript = / script: \S+, on \S+:\d+\.$/;

/** Matches the errors of the limits that all sessions share. */
export const sessionsFull: RegExp = /^BUSY (?:\d+ sessions are open|the replies of all sessions take)/;

/** The texts with which kvorum and Redis refuse a command before it is executed. */
export const refusedByServer: RegExp = new RegExp(
  [
    "^CLUSTERDOWN (?:.*(?:was not applied|nothing was read)|no leader is known|the disk of this node|The cluster is down)",
    "^NOREPLICAS (?:\\d+ voters |Not enough good)",
    "^LOADING (?:kvorum|this member|the configured users|Redis|Valkey)",
    "^MISCONF (?:the disk|this member|.*takes no more writes)",
    "^NOSESSION (?:session \\d+ is|the session has)",
    "^BUSY too many sessions are open",
    "^TRYAGAIN a split is moving",
    "^READONLY You can't",
    "^MASTERDOWN Link",
  ].join("|"),
);

/** Classifies an error reply. `runsScript` means that the command executes a script that can write. */
export function outcomeOf({ code, message }: ReplyError, runsScript: boolean = false): Outcome {
  // An error that a script has raised can have any code, and a retry would repeat the script's writes.
  if (raisedByScript.test(message)) return final;
  if (sessionsFull.test(message)) return { type: "sessionsFull" };
  // A script can return any code as its own error. Its sequence number then keeps a retry from executing it again.
  const isRetried = byCode.has(code) || code === "NOT_LEADER";
  if (runsScript && isRetried && !refusedByServer.test(message)) return unknown;
  const leader = /^(?:MOVED \d+ |NOT_LEADER leader=)(\S+)$/.exec(message)?.[1];
  if (leader !== undefined)
    return { type: "elsewhere", leader: parseAddress(leader.replace(bareIpv6, "[$1]:$2")) };
  if (code === "NOT_LEADER") return elsewhere;
  if (message.startsWith("NOSCRIPT No matching script")) return { type: "noScript" };
  return byCode.get(code) ?? final;
}

/** Whether a reply says that the node does not have the cursor of FT.CURSOR READ or DEL. */
export function isUnknownCursor({ message }: ReplyError): boolean {
  return /^Cursor (not found|does not exist)/.test(message);
}
