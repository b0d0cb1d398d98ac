import type { Subscriber, TopicKind } from "./contract.ts";
import { NameMap } from "./name-map.ts";

/** A channel, a pattern or a shard channel to which clients of the cluster have subscribed. */
export class Topic {
  readonly kind: TopicKind;
  readonly name: Buffer;
  /** The clients of this member, in the order in which they have subscribed. */
  readonly subscribers: Set<Subscriber> = new Set();
  /** Number of subscribers on other members, as last reported by them. */
  elsewhere = 0;

  constructor(kind: TopicKind, name: Buffer) {
    this.kind = kind;
    this.name = name;
  }

  /** Subscribers in the whole cluster. */
  get count(): number {
    return this.subscribers.size + this.elsewhere;
  }
}

/** The topics of one kind, by name. There is no topic without a subscriber. */
export class Topics {
  readonly #kind: TopicKind;
  readonly #byName: NameMap<Topic> = new NameMap();

  constructor(kind: TopicKind) {
    this.#kind = kind;
  }

  get size(): number {
    return this.#byName.size;
  }

  all(): IterableIterator<Topic> {
    return this.#byName.values();
  }

  /** The topic with this name, which is given as latin1 text. */
  find(name: string): Topic | undefined {
    return this.#byName.get(name);
  }

  /** The topic with this name, which is made if there is none. */
  obtain(name: string): Topic {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const topic = new Topic(this.#kind, Buffer.from(name, "latin1"));
    this.#byName.set(name, topic);
    return topic;
  }

  /** Forgets a topic if it has no subscriber any more. */
  release(topic: Topic): void {
    if (topic.count === 0) this.forget(topic);
  }

  protected forget(topic: Topic): void {
    this.#byName.delete(topic.name.toString("latin1"));
  }
}
