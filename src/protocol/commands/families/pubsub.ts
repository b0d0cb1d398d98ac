import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

/**
 * Minimum engine version for MULTI to queue Pub/Sub commands. It equals `introducedIn.applications` in
 * engine/version.ts.
 */
const queuedSince = 7;

const subscribing = {
  whileSubscribed: true,
  changesConnection: true,
  hasManyReplies: true,
  flags: ["pubsub", "noscript", "loading", "stale"],
  complexity: "O(N) where N is the number of channels or patterns",
  queuedSince,
} as const satisfies Partial<CommandDefinition>;

const showing = {
  flags: ["pubsub", "loading", "stale"],
  queuedSince,
} as const satisfies Partial<CommandDefinition>;

const shardChannels = { keys: [1, -1, 1], keyUse: ["not_key"] } as const satisfies Partial<CommandDefinition>;

/** Pub/Sub commands. */
export const pubsubDefinitions: readonly CommandDefinition[] = family("pubsub", [
  {
    name: "subscribe",
    arity: -2,
    since: "2.0.0",
    subscribes: "channels",
    summary: "Subscribes this connection to channels",
    syntax: "channel [channel ...]",
    ...subscribing,
  },
  {
    name: "unsubscribe",
    arity: -1,
    since: "2.0.0",
    summary: "Unsubscribes from the given channels, or from all channels",
    syntax: "[channel [channel ...]]",
    ...subscribing,
  },
  {
    name: "psubscribe",
    arity: -2,
    since: "2.0.0",
    subscribes: "patterns",
    summary: "Subscribes this connection to all channels that match the patterns",
    syntax: "pattern [pattern ...]",
    ...subscribing,
  },
  {
    name: "punsubscribe",
    arity: -1,
    since: "2.0.0",
    summary: "Unsubscribes from the given patterns, or from all patterns",
    syntax: "[pattern [pattern ...]]",
    ...subscribing,
  },
  {
    name: "ssubscribe",
    arity: -2,
    since: "7.0.0",
    subscribes: "channels",
    summary: "Subscribes this connection to shard channels",
    syntax: "shardchannel [shardchannel ...]",
    ...subscribing,
    ...shardChannels,
  },
  {
    name: "sunsubscribe",
    arity: -1,
    since: "7.0.0",
    summary: "Unsubscribes from the given shard channels, or from all shard channels",
    syntax: "[shardchannel [shardchannel ...]]",
    ...subscribing,
    ...shardChannels,
  },
  {
    name: "publish",
    arity: 3,
    flags: ["pubsub", "loading", "stale", "fast"],
    since: "2.0.0",
    sharding: { scope: "any" },
    summary: "Sends a message to the subscribers of a channel on all members",
    complexity: "O(N+M) where N is the number of subscribers and M the number of patterns that may match",
    syntax: "channel message",
    publishes: "channel",
    queuedSince,
  },
  {
    name: "spublish",
    arity: 3,
    flags: ["pubsub", "loading", "stale", "fast"],
    keys: [1, 1, 1],
    keyUse: ["not_key"],
    since: "7.0.0",
    sharding: { scope: "any" },
    summary: "Sends a message to the subscribers of a shard channel on all members",
    complexity: "O(N) where N is the number of subscribers",
    syntax: "shardchannel message",
    publishes: "shard",
    queuedSince,
  },
  {
    ...container,
    name: "pubsub",
    since: "2.8.0",
    summary: "Inspects Pub/Sub subscriptions",
    queuedSince,
    subcommands: [
      {
        name: "channels",
        arity: -2,
        summary: "Lists the channels that have subscribers",
        complexity: "O(N) where N is the number of channels",
        syntax: "[pattern]",
        ...showing,
      },
      help("PUBSUB", { since: "6.2.0", queuedSince }),
      {
        name: "numpat",
        arity: 2,
        summary: "Counts the patterns that have subscribers",
        complexity: "O(1)",
        ...showing,
      },
      {
        name: "numsub",
        arity: -2,
        summary: "Counts the subscribers of channels, excluding pattern subscriptions",
        complexity: "O(N) where N is the number of channels in the request",
        syntax: "[channel [channel ...]]",
        ...showing,
      },
      {
        name: "shardchannels",
        arity: -2,
        since: "7.0.0",
        summary: "Lists the shard channels that have subscribers",
        complexity: "O(N) where N is the number of shard channels",
        syntax: "[pattern]",
        ...showing,
      },
      {
        name: "shardnumsub",
        arity: -2,
        since: "7.0.0",
        summary: "Counts the subscribers of shard channels",
        complexity: "O(N) where N is the number of shard channels in the request",
        syntax: "[shardchannel [shardchannel ...]]",
        ...showing,
      },
    ],
  },
]);
