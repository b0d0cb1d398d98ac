import type { Subscriber, TopicKind } from "./contract.ts";
import type { PubSubHub } from "./hub.ts";
import { NameMap } from "./name-map.ts";
import type { Topic } from "./topic.ts";

/** The Pub/Sub subscriptions of one client. */
export class Subscriptions {
  readonly #hub: PubSubHub;
  readonly #subscriber: Subscriber;
  readonly #topics: Readonly<Record<TopicKind, NameMap<Topic>>> = {
    channel: new NameMap(),
    pattern: new NameMap(),
    shard: new NameMap(),
  };
  #nameBytes = 0;
  /** The argument of the last call of `whenReceived`. */
  #awaitedInputBytes = 0;

  constructor(hub: PubSubHub, subscriber: Subscriber) {
    this.#hub = hub;
    this.#subscriber = subscriber;
  }

  get size(): number {
    const { channel, pattern, shard } = this.#topics;
    return channel.size + pattern.size + shard.size;
  }

  /** Estimated memory used by the subscriptions, in bytes. */
  get heldBytes(): number {
    return 2 * this.#nameBytes + this.size * subscriptionBytes;
  }

  countOf(kind: TopicKind): number {
    return this.#topics[kind].size;
  }

  /** Names of all topics of one kind, as latin1 text. */
  names(kind: TopicKind): string[] {
    return [...this.#topics[kind].keys()];
  }

  /** Subscribes to a topic, unless the client is already subscribed. `name` is latin1 text. */
  add(kind: TopicKind, name: string): void {
    const topics = this.#topics[kind];
    if (topics.has(name)) return;
    topics.set(name, this.#hub.join(kind, name, this.#subscriber));
    this.#nameBytes += name.length;
  }

  /**
   * Resolves when the client has the messages that were published before it sent its first `inputBytes` bytes.
   * Returns undefined if there is nothing to wait for, so pipelined commands share one wait.
   */
  whenReceived(inputBytes: number): Promise<void> | undefined {
    if (this.size === 0 || inputBytes === this.#awaitedInputBytes) return undefined;
    this.#awaitedInputBytes = inputBytes;
    return this.#hub.whenReceived();
  }

  remove(kind: TopicKind, name: string): void {
    const topics = this.#topics[kind];
    const topic = topics.get(name);
    if (topic === undefined) return;
    topics.delete(name);
    this.#nameBytes -= name.length;
    this.#hub.leave(topic, this.#subscriber);
  }

  clear(): void {
    for (const kind of kinds) for (const name of this.names(kind)) this.remove(kind, name);
  }
}

const kinds: readonly TopicKind[] = ["channel", "pattern", "shard"];
/** Estimated memory per subscription excluding its name: entries in three tables, and often its own Topic. */
const subscriptionBytes = 512;
