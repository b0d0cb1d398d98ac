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
  // Error codes that only Redis returns.
  ["TRYAGAIN", refused],
  ["MASTERDOWN", refused],
  ["READONLY", elsewhere],
  ["UNKNOWN_OUTCOME", unknown],
  ["NOSESSION", { type: "noSession" }],
]);
const final: Outcome = { type: "final" };
/** An IPv6 address without brackets, as Redis writes it in MOVED: ::1:6379. */
const bareIpv6 = /^([^[\]]*:[^[\]]*):(\d+)$/;

export function outcomeOf({ code, message }: ReplyError): Outcome {
  const leader = /^(?:MOVED \d+ |NOT_LEADER leader=)(\S+)$/.exec(message)?.[1];
  if (leader !== undefined)
    return { type: "elsewhere", leader: parseAddress(leader.replace(bareIpv6, "[$1]:$2")) };
  if (code === "NOT_LEADER") return elsewhere;
  return byCode.get(code) ?? final;
}
