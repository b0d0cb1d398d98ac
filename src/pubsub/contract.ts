import type { PushMessage } from "../protocol/push-message.ts";

/** A client that receives Pub/Sub messages. */
export interface Subscriber {
  push(message: PushMessage): void;
  /** Closes the client's connection, so that it knows that it may have missed messages. `reason` is for the log. */
  disconnect(reason: string): void;
}

/**
 * What a client subscribes to:
 *
 *     channel   PUBLISH news hello        reaches SUBSCRIBE news
 *     pattern                             reaches PSUBSCRIBE n*, too
 *     shard     SPUBLISH news hello       reaches SSUBSCRIBE news alone
 */
export type TopicKind = "channel" | "pattern" | "shard";
