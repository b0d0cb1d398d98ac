import { Histogram } from "../base/histogram.ts";
import type { Ends } from "./layouts.ts";
import type { PeerMessage } from "./message.ts";

/** Counters of the traffic between this node and one other member. */
export class PeerTraffic {
  sentBytes = 0;
  receivedBytes = 0;
  sentMessages = 0;
  receivedMessages = 0;
  /** The messages that were dropped because the member was unreachable or did not read them. */
  sendFailures = 0;
  /** When the first and the last `busy` arrived, in monotonic ms; undefined after any other message. */
  busy: { readonly firstMs: number; readonly lastMs: number } | undefined;
  /** The round-trip times of probes. They include the time that each side takes to handle a message. */
  readonly roundTrips: Histogram = new Histogram();

  /** Records the round-trip time if `message` answers a probe, and returns whether it does. */
  recordProbeReply(message: PeerMessage, nowMs: () => number): boolean {
    if (message.type !== "logEnd" || message.boot !== probeBoot) return false;
    this.roundTrips.add(Math.max(0, nowMs() - message.round / ticksPerMs));
    return true;
  }
}

/**
 * Returns a message that measures the round-trip time. It is a LogEndRequest, because members of every
 * release answer that immediately and echo its `boot` and `round`. Here `round` holds the send time.
 */
export function probeOf(ends: Ends, nowMs: number): PeerMessage {
  return { type: "logEndRequest", ...ends, boot: probeBoot, round: Math.floor(nowMs * ticksPerMs) };
}

/** A boot counter that no node reaches, which marks a probe. */
export const probeBoot: number = 2 ** 48 - 1;
/** Times are sent in units of 10 µs, so that the 48-bit field `round` lasts for 89 years. */
const ticksPerMs = 100;

/** The traffic with all members since startup, and the current connections. */
export class PeerStats {
  sentBytes = 0;
  receivedBytes = 0;
  sentMessages = 0;
  receivedMessages = 0;
  connections = 0;
  /** The bytes in the send buffers for replication and consensus. */
  unsentRaftBytes = 0;
  /** The bytes in the send buffers for Pub/Sub messages. */
  unsentRelayBytes = 0;

  add(traffic: PeerTraffic | PeerStats): void {
    this.sentBytes += traffic.sentBytes;
    this.receivedBytes += traffic.receivedBytes;
    this.sentMessages += traffic.sentMessages;
    this.receivedMessages += traffic.receivedMessages;
  }
}
