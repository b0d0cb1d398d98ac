import { copyToKeep } from "../base/memory/allocations.ts";
import type { Subscriber, TopicKind } from "./contract.ts";
import { NameMap } from "./name-map.ts";

/** A channel, a pattern or a shard channel to which clients of the cluster have subscribed. */
export class Topic {
  readonly kind: TopicKind;
  readonly name: Buffer;
  /** The subscribers connected to this member, in subscription order, with the monotonic time of subscribing. */
  readonly subscribers: Map<Subscriber, number> = new Map();
  /** Number of subscribers on other members, as last reported by them. */
  elsewhere = 0;
  /** Number of subscribers in other shards whose members use this one as their gateway. */
  guests = 0;

  constructor(kind: TopicKind, name: Buffer) {
    this.kind = kind;
    this.name = name;
  }

  /** Number of subscribers that this member reports to the others of its shard. */
  get reported(): number {
    return this.subscribers.size + this.guests;
  }

  /** Number of subscribers in the whole cluster. */
  get count(): number {
    return this.subscribers.size + this.guests + this.elsewhere;
  }
}

/** The topics of one kind, by name. `changed` removes a topic once it has no subscribers. */
export class Topics {
  /** Called when the number of subscribers of a topic has changed. */
  onChange: ((kind: TopicKind, name: string) => void) | undefined;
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

  /** Returns the topic with this name (latin1 text), if it exists. */
  find(name: string): Topic | undefined {
    return this.#byName.get(name);
  }

  /** Returns the topic with this name, creating it if needed. */
  obtain(name: string): Topic {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const topic = new Topic(this.#kind, copyToKeep(name));
    this.#byName.set(name, topic);
    return topic;
  }

  /** Must be called after each change of a count. Removes the topic if it has no subscribers left. */
  changed(topic: Topic): void {
    if (topic.count === 0) this.forget(topic);
    this.onChange?.(topic.kind, topic.name.toString("latin1"));
  }

  protected forget(topic: Topic): void {
    this.#byName.delete(topic.name.toString("latin1"));
  }
}
