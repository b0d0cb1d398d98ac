import type { PeerMessage } from "./message.ts";

/**
 * The separate connections from one member to another: latency-sensitive messages (urgent), large messages
 * (bulk), snapshot transfers, Pub/Sub messages (relay), and signals that the sender is alive while a command
 * blocks its main thread (liveness). Separating them avoids head-of-line blocking.
 */
export const channels = ["urgent", "bulk", "snapshot", "relay", "liveness"] as const;

export type Channel = (typeof channels)[number];

export function channelOf(message: PeerMessage): Channel {
  switch (message.type) {
    case "consensus":
      // An empty append must not overtake appends with entries, or the follower would reject it and the
      // leader would resend them all.
      return message.message.type === "appendEntries" ? "bulk" : "urgent";
    case "forward":
      return "bulk";
    case "snapshotPiece":
      return "snapshot";
    default:
      return "urgent";
  }
}

/**
 * For a frequent reply, returns the channel of its request. If both use one connection, each carries the TCP
 * acknowledgment of the other, which halves the number of packets.
 */
export function requestChannelOf(message: PeerMessage): Channel | undefined {
  if (message.type !== "consensus") return undefined;
  const { type } = message.message;
  if (type === "appendReply") return "bulk";
  return type === "heartbeatReply" || type === "readIndexReply" ? "urgent" : undefined;
}
