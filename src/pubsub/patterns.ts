import { Glob } from "../base/glob.ts";
import { literalPrefixOf, PatternIndex } from "../engine/state/scripts/pattern-index.ts";
import type { Clock } from "../platform/clock.ts";
import { ChannelMatcher } from "./channel-matcher.ts";
import type { Subscriber, TopicKind } from "./contract.ts";
import { type Topic, Topics } from "./topic.ts";

/** The subscribed patterns. */
export class Patterns extends Topics {
  readonly index: PatternIndex<{ readonly glob: Glob; readonly topic: Topic }> = new PatternIndex();
  readonly #matcher: ChannelMatcher;
  /**
   * Subscribers that are already being disconnected. Their patterns stay registered until the connection
   * closes.
   */
  readonly #disconnected = new WeakSet<Subscriber>();

  constructor(clock: Clock) {
    super("pattern");
    this.#matcher = new ChannelMatcher(() => clock.nextTurn(() => this.#matcher.reset()));
  }

  override obtain(name: string): Topic {
    const { size } = this;
    const topic = super.obtain(name);
    if (this.size > size) this.index.set(name, { glob: new Glob(topic.name), topic });
    return topic;
  }

  protected override forget(topic: Topic): void {
    super.forget(topic);
    this.index.delete(topic.name.toString("latin1"));
  }

  /**
   * Returns the patterns that match a channel. `name` is the channel as latin1 text. If a pattern takes too
   * long to match, its subscribers are disconnected so that they do not silently miss the message.
   */
  matching(channel: Buffer, name: string): Topic[] {
    const found: Topic[] = [];
    this.index.forEachCandidate(name, ({ glob, topic }) => {
      const isMatch = this.#matcher.matches(glob, channel);
      if (isMatch) found.push(topic);
      else if (isMatch === undefined) this.#disconnect(topic);
    });
    return found;
  }

  #disconnect({ subscribers }: Topic): void {
    for (const subscriber of subscribers.keys()) {
      if (!this.#disconnected.has(subscriber)) subscriber.destroy(tooSlow);
      this.#disconnected.add(subscriber);
    }
  }
}

const tooSlow =
  "its PSUBSCRIBE pattern takes too long to match a channel name: use a simpler pattern or shorter names";

/**
 * Whether a subscription could receive keyspace notifications, whose channels start with `__keyspace@` or
 * `__keyevent@`.
 */
export function matchesKeyspaceChannels(kind: TopicKind, name: string): boolean {
  if (kind === "shard") return false;
  const prefix = kind === "pattern" ? literalPrefixOf(name) : name;
  return ["__keyspace@", "__keyevent@"].some(
    (start) => prefix.startsWith(start) || (kind === "pattern" && start.startsWith(prefix)),
  );
}
