import type { Changes } from "../engine/state/changes.ts";
import type { Relay } from "../peers/contract.ts";
import type { Clock } from "../platform/clock.ts";
import { PushMessage } from "../protocol/push-message.ts";
import type { Replica, Store } from "../replica/contract.ts";
import { ClusterRelay } from "./cluster-relay.ts";
import type { OtherShards, Subscriber, TopicKind } from "./contract.ts";
import { databaseOfChannel, KeyspaceNotifications } from "./keyspace-notifications.ts";
import { MessageOrder } from "./message-order.ts";
import { matchesKeyspaceChannels, Patterns } from "./patterns.ts";
import { ScriptCounts } from "./script-counts.ts";
import { type Topic, Topics } from "./topic.ts";

export interface PubSubHubParts {
  readonly limits: Readonly<Record<"subscriptionsMax" | "subscribedBytesMax", number>>;
  readonly clock: Clock;
  /** The transport to the other members; undefined for a standalone node. */
  readonly relay: Relay | undefined;
  /** The member whose scripts publish here; absent for a hub without scripts. */
  readonly replica?: Pick<Replica, "appliedIndex" | "committedAtMs"> & {
    readonly store: Pick<Store, "version" | "subscribers">;
  };
  /** Source of the key change events on this member. */
  readonly events: Changes;
  /** Whether the member is still loading its state, and so cannot serve reads. */
  readonly isLoading: () => boolean;
}

/**
 * The Pub/Sub broker: tracks subscriptions, and delivers each message to its subscribers on this and all
 * other members.
 */
export class PubSubHub {
  readonly limits: PubSubHubParts["limits"];
  readonly topics: Readonly<Record<TopicKind, Topics>>;
  /** The hubs of the other shards; undefined in a cluster that was never split. */
  otherShards: OtherShards<Topic> | undefined;
  /** The number of messages that clients and their scripts have published at this member. */
  published = 0;
  readonly #patterns: Patterns;
  readonly #clock: Clock;
  readonly #order: MessageOrder;
  readonly #others: ClusterRelay | undefined;
  /** Total number of subscriptions of this member's clients. */
  #subscriptions = 0;
  /** Total length of the names of those subscriptions. */
  #nameBytes = 0;

  /** Publishes keyspace notifications. */
  readonly notices: KeyspaceNotifications;

  constructor({ clock, relay, replica, events, isLoading, limits }: PubSubHubParts) {
    this.limits = limits;
    this.#clock = clock;
    this.#patterns = new Patterns(clock);
    const isOld = (): boolean => events.isRepeated || isLoading();
    const appliedIndex = (): number => replica?.appliedIndex ?? 0;
    this.#order = new MessageOrder(clock, appliedIndex);
    const topics = {
      channel: new Topics("channel"),
      pattern: this.#patterns,
      shard: new Topics("shard"),
    };
    this.topics = topics;
    if (replica !== undefined) {
      const counts = new ScriptCounts(topics, replica.store.subscribers);
      replica.store.subscribers.live = counts;
      for (const ofKind of Object.values(topics))
        ofKind.onChange = (kind, name) => counts.changed(kind, name);
    }
    this.notices = new KeyspaceNotifications({
      events,
      isOld,
      publish: (channel, message) => void this.#notify(channel, message, replica?.committedAtMs),
      publishMiss: (channel, message, isShared) => {
        if (this.#notify(channel, message, isShared ? replica?.committedAtMs : undefined) === 0) return;
        if (!isShared) this.#others?.publish("channel", channel, message);
        if (!isShared || events.isOwn) this.otherShards?.publish(channel, message);
      },
      publishFromShard: (channel, message, ageMs) =>
        void this.#deliver(
          "channel",
          channel,
          message,
          toPlainClients(toSubscribedBy(this.#timeBefore(ageMs || undefined))),
        ),
    });
    events.messages.deliver = ({ kind, channel, message }) => {
      if (isOld()) return;
      if (events.isOwn) this.published++;
      // Every member of the shard executes the script, but only one may send its messages to the other shards.
      if (kind === "channel" && events.isOwn) this.otherShards?.publish(channel, message);
      let publishedAtMs = replica?.committedAtMs;
      const deliver = (): void => void this.#deliverWithGuests(kind, channel, message, publishedAtMs);
      if (relay?.isAlone === false) {
        publishedAtMs ??= clock.monotonicMs();
        const marker = this.#others!.mark(appliedIndex() + 1, events.isOwn);
        this.#order.add(undefined, marker, channel.length + message.length, deliver);
      } else deliver();
    };
    this.#others =
      relay &&
      new ClusterRelay({
        relay,
        clock,
        topics,
        order: this.#order,
        deliver: (kind, channel, message, publishedAtMs) =>
          void this.#deliverWithGuests(kind, channel, message, publishedAtMs),
      });
  }

  /** Whether any client of this member has a subscription. */
  get hasSubscribers(): boolean {
    return this.#subscriptions > 0;
  }

  /** Whether adding `more` subscriptions, whose names have `nameBytes` bytes in total, would exceed a limit. */
  isFull(more: number, nameBytes: number): boolean {
    return (
      this.#subscriptions + more > this.limits.subscriptionsMax ||
      this.#nameBytes + nameBytes > this.limits.subscribedBytesMax
    );
  }

  /** Subscribes a client to a topic, to which it must not be subscribed yet. `name` is latin1 text. */
  join(kind: TopicKind, name: string, subscriber: Subscriber): Topic {
    const topic = this.topics[kind].obtain(name);
    topic.subscribers.set(subscriber, this.#clock.monotonicMs());
    this.topics[kind].changed(topic);
    this.#subscriptions++;
    this.#nameBytes += name.length;
    if (matchesKeyspaceChannels(kind, name)) this.notices.subscribed(subscriber, 1);
    this.#others?.changed(topic);
    this.otherShards?.changed(topic);
    return topic;
  }

  leave(topic: Topic, subscriber: Subscriber): void {
    topic.subscribers.delete(subscriber);
    this.#subscriptions--;
    this.#nameBytes -= topic.name.length;
    if (matchesKeyspaceChannels(topic.kind, topic.name.toString("latin1")))
      this.notices.subscribed(subscriber, -1);
    this.topics[topic.kind].changed(topic);
    this.#others?.changed(topic);
    this.otherShards?.changed(topic);
  }

  /** Changes the number of a topic's subscribers in other shards for which this member is the gateway. */
  addGuests(topic: Topic, delta: number): void {
    topic.guests += delta;
    this.topics[topic.kind].changed(topic);
    this.#others?.changed(topic);
  }

  /**
   * Publishes a message to a channel's subscribers on all members. Returns the number of matching
   * subscriptions.
   */
  publish(kind: "channel" | "shard", channel: Buffer, message: Buffer): number {
    this.published++;
    if (kind === "channel") this.otherShards?.publish(channel, message);
    else if (this.otherShards?.publishAtOwner(channel, message))
      return this.topics.shard.find(channel.toString("latin1"))?.count ?? 0;
    return this.publishInShard(kind, channel, message);
  }

  /** Publishes a message on the members of this shard. `ageMs` is how long another shard has buffered it. */
  publishInShard(kind: "channel" | "shard", channel: Buffer, message: Buffer, ageMs?: number): number {
    this.#others?.publish(kind, channel, message, ageMs);
    if (!this.#order.isHolding())
      return this.#deliverWithGuests(kind, channel, message, this.#timeBefore(ageMs));
    const publishedAtMs = this.#timeBefore(ageMs ?? 0);
    return this.#hold(kind, channel, message, (...copies) =>
      this.#deliverWithGuests(kind, ...copies, publishedAtMs),
    );
  }

  /** Delivers a message to this member's subscribers of a shard channel that another shard owns. */
  deliverFromOwner(channel: Buffer, message: Buffer): void {
    this.#deliver("shard", channel, message);
  }

  /**
   * Delivers a message that was held since the monotonic time `publishedAtMs` to this member's clients, except
   * those that have subscribed since then.
   */
  publishDelayed(channel: Buffer, message: Buffer, publishedAtMs: number): void {
    this.#deliver("channel", channel, message, toSubscribedBy(publishedAtMs));
  }

  /**
   * Like `publish`, but for a transaction that may still be rolled back. The message is only delivered when
   * `send` is called, to the clients that are subscribed now. `channel` and `message` must not be modified
   * until then.
   */
  prepare(kind: "channel" | "shard", channel: Buffer, message: Buffer): Prepared {
    const parts: (() => void)[] = [];
    const receivers = this.#deliver(kind, channel, message, (subscribers, encoded) => {
      const present = [...subscribers.keys()];
      parts.push(() => {
        for (const subscriber of present) subscriber.push(encoded);
      });
    });
    return {
      receivers,
      send: () => {
        this.published++;
        if (kind === "channel") this.otherShards?.publish(channel, message);
        else if (this.otherShards?.publishAtOwner(channel, message)) return;
        if (this.#order.isHolding()) this.publishInShard(kind, channel, message);
        else {
          if (kind === "shard") this.#sendToGuests(channel, message);
          this.#others?.publish(kind, channel, message);
          for (const part of parts) part();
        }
      },
    };
  }

  /** Resolves when all members that respond in time have delivered what this one has published. */
  async whenDelivered(): Promise<void> {
    await Promise.all([this.whenDeliveredInShard(), this.otherShards?.whenDelivered()]);
  }

  async whenDeliveredInShard(): Promise<void> {
    const local = new Promise<void>((resolve) => this.#order.add(undefined, undefined, 0, resolve));
    await Promise.all([local, this.#others?.whenDelivered()]);
  }

  /**
   * Resolves when this member has delivered what the members of its shard have published so far, also from scripts.
   * It needs no leader, and skips members that do not respond in time. Returns undefined if there is nobody to ask.
   */
  whenReceived(): Promise<void> | undefined {
    if (this.#others?.hasConnectedMembers !== true) return undefined;
    // A receipt follows its sender's earlier messages and markers, so these are then delivered or held.
    return this.#others.whenDelivered().then(() => this.#order.whenReleased());
  }

  /** Sends the messages published in this event loop iteration to the other members. */
  flush(): void {
    this.#others?.flush();
    this.otherShards?.flush();
  }

  /** Delivers a keyspace notification. Returns the number of matching subscriptions. */
  #notify(channel: Buffer, message: Buffer, publishedAtMs: number | undefined): number {
    if (!this.#order.isHolding())
      return this.#deliver("channel", channel, message, toSubscribedBy(publishedAtMs));
    const deliver = toSubscribedBy(publishedAtMs ?? this.#clock.monotonicMs());
    return this.#hold("channel", channel, message, (...copies) =>
      this.#deliver("channel", ...copies, deliver),
    );
  }

  /** Delivers a copy of a message after the waiting messages of scripts. Returns the number of matching subscriptions. */
  #hold(
    kind: "channel" | "shard",
    channel: Buffer,
    message: Buffer,
    deliver: (channel: Buffer, message: Buffer) => void,
  ): number {
    const copies = [Buffer.from(channel), Buffer.from(message)] as const;
    this.#order.add(undefined, undefined, channel.length + message.length, () => deliver(...copies));
    return this.#deliver(kind, channel, message, () => {});
  }

  /** Delivers a message that was published in this shard, at `publishedAtMs` if it is delayed. */
  #deliverWithGuests(
    kind: "channel" | "shard",
    channel: Buffer,
    message: Buffer,
    publishedAtMs?: number,
  ): number {
    if (kind === "shard") this.#sendToGuests(channel, message);
    const deliver = toSubscribedBy(publishedAtMs);
    const isForeign = this.notices.isForeignMiss(channel, message);
    return this.#deliver(kind, channel, message, isForeign ? toPlainClients(deliver) : deliver);
  }

  #timeBefore(ageMs: number | undefined): number | undefined {
    return ageMs === undefined ? undefined : this.#clock.monotonicMs() - ageMs;
  }

  #sendToGuests(channel: Buffer, message: Buffer): void {
    const topic = this.otherShards && this.topics.shard.find(channel.toString("latin1"));
    if (topic !== undefined && topic.guests > 0) this.otherShards!.sendToGuests(topic, message);
  }

  /**
   * Delivers a message to local subscribers. Returns the number of matching subscriptions in the whole
   * cluster.
   */
  #deliver(kind: "channel" | "shard", channel: Buffer, message: Buffer, deliver: Deliver = pushTo): number {
    const name = channel.toString("latin1");
    const db = databaseOfChannel(name);
    const send = db === undefined ? deliver : toClientsOf(db, deliver);
    const topic = this.topics[kind].find(name);
    if (topic !== undefined && topic.subscribers.size > 0)
      send(
        topic.subscribers,
        PushMessage.published(kind === "shard" ? "smessage" : "message", channel, message),
      );
    let receivers = topic?.count ?? 0;
    if (kind === "shard") return receivers;
    for (const { name: pattern, subscribers, count } of this.#patterns.matching(channel, name)) {
      receivers += count;
      if (subscribers.size > 0)
        send(subscribers, PushMessage.published("pmessage", pattern, channel, message));
    }
    return receivers;
  }
}

/** A message published in a transaction, to be sent once the transaction has committed. */
export interface Prepared {
  /** Number of subscriptions that will receive the message. */
  readonly receivers: number;
  send(): void;
}

/** Delivers an encoded message to all subscribers of a topic. */
type Deliver = (subscribers: Topic["subscribers"], message: PushMessage) => void;

/** Leaves out the subscriptions that are newer than a delayed message. `publishedAtMs` is undefined without a delay. */
function toSubscribedBy(publishedAtMs: number | undefined): Deliver {
  if (publishedAtMs === undefined) return pushTo;
  return (subscribers, message) =>
    subscribers.forEach((subscribedAtMs, subscriber) => {
      if (subscribedAtMs <= publishedAtMs) subscriber.push(message);
    });
}

/** Leaves out the clients with Redis Cluster semantics, which subscribe at each shard. */
function toPlainClients(deliver: Deliver): Deliver {
  return toMatching(({ state }) => !state?.hasClusterSemantics, deliver);
}

/** Leaves out the clients whose users are confined to other databases. */
function toClientsOf(db: number, deliver: Deliver): Deliver {
  return toMatching((subscriber) => subscriber.seesDatabase?.(db) ?? true, deliver);
}

function toMatching(matches: (subscriber: Subscriber) => boolean, deliver: Deliver): Deliver {
  return (subscribers, message) => {
    if (subscribers.keys().every(matches)) deliver(subscribers, message);
    else deliver(new Map(subscribers.entries().filter(([subscriber]) => matches(subscriber))), message);
  };
}

function pushTo(subscribers: Topic["subscribers"], message: PushMessage): void {
  for (const subscriber of subscribers.keys()) subscriber.push(message);
}
