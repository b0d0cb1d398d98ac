import type { PushMessage } from "../protocol/push-message.ts";

/** A client that receives Pub/Sub messages. */
export interface Subscriber {
  push(message: PushMessage): void;
  /** Closes the client's connection, so that it knows that it may have missed messages. `reason` is for the log. */
  disconnect(reason: string): void;
}

/**
 * The kind of a subscription. For example:
 *
 *     channel   SUBSCRIBE news    receives PUBLISH news hello
 *     pattern   PSUBSCRIBE n*     receives PUBLISH news hello
 *     shard     SSUBSCRIBE news   receives SPUBLISH news hello, which the others do not
 */
export type TopicKind = "channel" | "pattern" | "shard";
