import type { PeerMessage } from "./message.ts";

/**
 * The connections from one member to another: for urgent messages, for large ones, for snapshots, which take longest, and for what
 * clients publish. So no message waits behind one of another channel.
 */
export const channels = ["urgent", "bulk", "snapshot", "relay"] as const;

export type Channel = (typeof channels)[number];

export function channelOf(message: PeerMessage): Channel {
  switch (message.type) {
    case "consensus":
      // An append without entries must not overtake those with entries: the follower would refuse it, and get them all again.
      return message.message.type === "appendEntries" ? "bulk" : "urgent";
    case "forward":
      return "bulk";
    case "snapshotPiece":
      return "snapshot";
    default:
      return "urgent";
  }
}
