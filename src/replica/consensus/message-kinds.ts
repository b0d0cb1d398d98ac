import type { PeerMessage } from "../../peers/message.ts";
import { isHeartbeatOrReply, type Message } from "../../raft/message.ts";
import type { Ready } from "../../raft/ready.ts";
import { noRound } from "../members/replica-acks.ts";

/** Whether the Raft output is that of an idle member. Applying entries announces itself. */
export function isRoutine({ write, messages, loads, reads, failedReads, status }: Ready): boolean {
  const hasWork = write !== undefined || status !== undefined;
  return (
    !hasWork && loads.length + reads.length + failedReads.length === 0 && messages.every(isHeartbeatOrReply)
  );
}

/** The messages with which a healthy cluster serves reads and writes. */
const routineTypes: ReadonlySet<(PeerMessage | Message)["type"]> = new Set([
  "heartbeat",
  "heartbeatReply",
  "appendEntries",
  "appendReply",
  "readIndex",
  "readIndexReply",
  "commitOffer",
  "leaseRequest",
  "leaseReply",
  "forward",
  "forwardReply",
  "logEndRequest",
  "applied",
]);

/** Whether a message may start something that is driven by timeouts, such as an election. */
export function needsTicks(message: PeerMessage): boolean {
  if (message.type === "logEnd") return message.round !== noRound;
  return !routineTypes.has(message.type === "consensus" ? message.message.type : message.type);
}

/** Whether a message carries entries or acknowledges them. */
export function isReplication(message: PeerMessage): boolean {
  if (message.type !== "consensus") return message.type === "forward";
  return message.message.type === "appendEntries" || message.message.type === "appendReply";
}
