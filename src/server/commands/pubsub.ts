import { Glob, patternTooLong } from "../../base/glob.ts";
import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { ChannelMatcher } from "../../pubsub/channel-matcher.ts";
import type { TopicKind } from "../../pubsub/contract.ts";
import type { PubSubHub } from "../../pubsub/hub.ts";
import { matchesKeyspaceChannels } from "../../pubsub/patterns.ts";
import { Subscriptions } from "../../pubsub/subscriptions.ts";
import { wrongSubcommand } from "../connection/request-errors.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { textsFrom } from "./parsing.ts";

/** The Pub/Sub commands. */
export const pubsubHandlers: Readonly<Record<string, LocalHandler>> = {
  subscribe: subscribing("channel"),
  psubscribe: subscribing("pattern"),
  ssubscribe: subscribing("shard"),
  unsubscribe: unsubscribing("channel"),
  punsubscribe: unsubscribing("pattern"),
  sunsubscribe: unsubscribing("shard"),
  publish: publishing("channel"),
  spublish: publishing("shard"),
  "pubsub|channels": listing("channel"),
  "pubsub|shardchannels": listing("shard"),
  "pubsub|numsub": counting("channel"),
  "pubsub|shardnumsub": counting("shard"),
  "pubsub|numpat": (client) => {
    client.out.integer(isCountedElsewhere(client) ? 0 : client.server.messages.topics.pattern.size);
  },
};

/** SUBSCRIBE and its variants. `hubOf` returns the hub to subscribe to: the Sentinel port has its own. */
export function subscribing(
  kind: TopicKind,
  hubOf: (client: ClientContext) => PubSubHub = ({ server }) => server.messages,
): LocalHandler {
  return (client, args, { name: commandName }) => {
    const { state, out } = client;
    const refusal = refusalOf(hubOf(client), kind, args);
    if (refusal !== "") {
      out.error(refusal);
      return;
    }
    state.subscriptions ??= new Subscriptions(hubOf(client), client);
    if (kind === "shard" && subscribeElsewhere(client, args)) return;
    const names = textsFrom(args, 1);
    const subscribe = (): void => {
      for (const name of names) {
        state.subscriptions!.add(kind, name);
        confirm(client, kind, commandName, name);
      }
    };
    // The confirmation promises all later keyspace events, including those of other shards.
    const needsFeeds =
      !state.hasClusterSemantics && names.some((name) => matchesKeyspaceChannels(kind, name));
    const opening = needsFeeds ? hubOf(client).notices.shards?.feeds.open() : undefined;
    if (opening !== undefined && client.mayAnswerLater) client.late.when(opening, subscribe);
    else subscribe();
  };
}

/**
 * Subscribes to shard channels once their owners know of it, so that a message which is published after the
 * confirmation is not missed. Returns false if this member's shard owns them all.
 */
function subscribeElsewhere(client: ClientContext, args: Arguments): boolean {
  const { messages } = client.server;
  const shards = messages.otherShards;
  if (shards === undefined || !client.mayAnswerLater) return false;
  const names = textsFrom(args, 1);
  const channels = names
    .map((name) => Buffer.from(name, "latin1"))
    .filter((name) => shards.isElsewhere(name));
  if (channels.length === 0) return false;
  // A placeholder subscribes first, because the client must get no message before its confirmation.
  const placeholder = new Subscriptions(messages, { push() {}, destroy() {} });
  for (const channel of channels) placeholder.add("shard", channel.toString("latin1"));
  const known = shards.whenSubscribed(channels);
  client.late.when(known, () => {
    for (const name of names) {
      client.state.subscriptions!.add("shard", name);
      confirm(client, "shard", "ssubscribe", name);
    }
  });
  void known.then(() => placeholder.clear());
  return true;
}

function refusalOf(hub: PubSubHub, kind: TopicKind, args: Arguments): string {
  let nameBytes = 0;
  for (let i = 1; i < args.count; i++) nameBytes += args.lengthOf(i);
  if (hub.isFull(args.count - 1, nameBytes))
    return `TOO_LARGE subscriptions exceed the node's limit of ${hub.limits.subscriptionsMax}, or of ${hub.limits.subscribedBytesMax} bytes of names`;
  if (kind !== "pattern") return "";
  for (let i = 1; i < args.count; i++) if (args.lengthOf(i) > limits.patternBytesMax) return patternTooLong;
  return "";
}

function unsubscribing(kind: TopicKind): LocalHandler {
  return (client, args, { name: commandName }) => {
    const { subscriptions, receivedBytes } = client.state;
    const given = textsFrom(args, 1);
    const unsubscribe = (): void => {
      const names = given.length > 0 ? given : (subscriptions?.names(kind) ?? []);
      for (const name of names) {
        subscriptions?.remove(kind, name);
        confirm(client, kind, commandName, name);
      }
      if (names.length === 0) confirm(client, kind, commandName, undefined);
    };
    // A publisher at another member may have counted this client, so deliver the messages in transit first.
    const received = client.mayAnswerLater ? subscriptions?.whenReceived(receivedBytes) : undefined;
    if (received === undefined) unsubscribe();
    else client.late.when(received, unsubscribe);
  };
}

/**
 * Confirms one channel or pattern of a subscribe or unsubscribe command. Each gets its own reply, which
 * CLIENT REPLY does not suppress. The reply ends with the client's number of subscriptions: shard channels
 * for the shard commands, otherwise channels plus patterns.
 */
function confirm(
  { out, state }: ClientContext,
  kind: TopicKind,
  commandName: string,
  name: string | undefined,
): void {
  const { muted } = out;
  const { subscriptions } = state;
  const count =
    subscriptions === undefined
      ? 0
      : kind === "shard"
        ? subscriptions.countOf("shard")
        : subscriptions.countOf("channel") + subscriptions.countOf("pattern");
  out.muted = false;
  out.push(3);
  out.bulkText(commandName);
  if (name === undefined) out.null();
  else out.bulkText(name);
  out.integer(count);
  out.muted = muted;
}

function publishing(kind: "channel" | "shard"): LocalHandler {
  return (client, args) => {
    const { out, server } = client;
    const channel = args.copyOf(1);
    const message = args.bytes.subarray(args.start[2], args.end[2]);
    if (client.mayBeUndone) {
      const { receivers, send } = server.messages.prepare(kind, channel, message);
      out.integer(receivers);
      client.server.replica.store.events.messages.whenCommitted(send);
    } else out.integer(server.messages.publish(kind, channel, message));
  };
}

/** PUBSUB CHANNELS [pattern] */
function listing(kind: TopicKind): LocalHandler {
  return (client, args) => {
    const { out, server } = client;
    if (args.count > 3) {
      out.error(wrongSubcommand("pubsub", args));
      return;
    }
    if (args.count === 3 && args.lengthOf(2) > limits.patternBytesMax) {
      out.error(patternTooLong);
      return;
    }
    const glob = args.count === 3 ? new Glob(args.copyOf(2)) : undefined;
    const topics = [...server.messages.topics[kind].all()].filter(
      ({ name }) => !isCountedElsewhere(client, kind === "shard" ? name : undefined),
    );
    const matcher = new ChannelMatcher();
    const matches = topics.map(({ name }) => glob === undefined || matcher.matches(glob, name));
    if (matches.includes(undefined)) {
      out.error("TOO_LARGE the pattern takes too long to match the channel names: use a simpler pattern");
      return;
    }
    const found = topics.filter((_, i) => matches[i]);
    out.array(found.length);
    for (const { name } of found) out.bulk(name, 0, name.length);
  };
}

/** PUBSUB NUMSUB [channel ...] */
function counting(kind: TopicKind): LocalHandler {
  return (client, args) => {
    const { out, server } = client;
    out.array(2 * (args.count - 2));
    for (const name of textsFrom(args, 2)) {
      out.bulkText(name);
      const isElsewhere = isCountedElsewhere(
        client,
        kind === "shard" ? Buffer.from(name, "latin1") : undefined,
      );
      out.integer(isElsewhere ? 0 : (server.messages.topics[kind].find(name)?.count ?? 0));
    }
  };
}

/**
 * Whether PUBSUB must report no subscribers to this client, to avoid double counting. Every member knows all
 * subscribers in the cluster, but Redis Cluster clients sum the replies of all nodes, and some ask only
 * masters. So the leader reports all, and followers report none to clients that have sent READONLY or are
 * redirected with MOVED. With `redirect moved`, members know only the subscribers of their own shard. On the port
 * for cluster clients, a shard channel is reported by its owner, and everything else by shard 0.
 */
function isCountedElsewhere({ state, server }: ClientContext, shardChannel?: Buffer): boolean {
  if (state.port.isForClusterClients) {
    const { first, last } = server.replica.store.shard.ownership;
    const slot = shardChannel === undefined ? 0 : keySlot(shardChannel);
    return !server.replica.leads || slot < first || slot > last;
  }
  return !server.replica.leads && (state.isReadonly || server.settings.redirect === "moved");
}
