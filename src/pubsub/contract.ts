import type { PushMessage } from "../protocol/push-message.ts";

/** A client that receives Pub/Sub messages. */
export interface Subscriber {
  /** A client with Redis Cluster semantics gets only the keyspace events of this shard. */
  readonly state?: { readonly hasClusterSemantics: boolean };
  /** Whether the client may get the keyspace events of a database. By default it may. */
  seesDatabase?(db: number): boolean;
  push(message: PushMessage): void;
  /** Closes the client's connection, so that it knows that it may have missed messages. `reason` is for the log. */
  destroy(reason: string): void;
}

export type { TopicKind } from "../engine/state/scripts/subscriber-counts.ts";

/** The keyspace events or changed keys of all other shards. src/shards/shared/feeds implements this. */
export interface ShardFeeds {
  /** Whether the changes of all shards arrive. */
  readonly isComplete: boolean;
  /** The number of other shards whose feeds are being read. */
  readonly size: number;
  /** Opens the feeds. Unless each is open or unreachable already, returns a promise that resolves when it is. */
  open(): Promise<void> | undefined;
}

/** The hubs of the other shards. src/shards/shared implements this. */
export interface OtherShards<Topic> {
  /** Sends a PUBLISH message to all other shards. */
  publish(channel: Buffer, message: Buffer): void;
  /** Whether this member serves a shard channel on behalf of the shard that owns it. */
  isElsewhere(channel: Buffer): boolean;
  /** Sends an SPUBLISH message to the shard that owns its channel. Returns false if that is this shard. */
  publishAtOwner(channel: Buffer, message: Buffer): boolean;
  /** Sends the message of a shard channel to the members of other shards whose subscribers are guests here. */
  sendToGuests(topic: Topic, message: Buffer): void;
  /** Called when the number of local subscribers of a topic has changed. */
  changed(topic: Topic): void;
  /** Resolves when the owners of these shard channels know this member's subscribers, or cannot be reached. */
  whenSubscribed(channels: readonly Buffer[]): Promise<void>;
  /** Resolves when the other shards have delivered what this member has published, or after a timeout. */
  whenDelivered(): Promise<void>;
  /** Sends everything that is buffered. */
  flush(): void;
}
