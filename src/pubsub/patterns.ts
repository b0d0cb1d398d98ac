import { Glob } from "../base/glob.ts";
import type { Clock } from "../platform/clock.ts";
import { ChannelMatcher } from "./channel-matcher.ts";
import type { Subscriber, TopicKind } from "./contract.ts";
import { type Topic, Topics } from "./topic.ts";

/**
 * The subscribed patterns, indexed by their literal prefix, such as `user:17:` in `user:17:*`. Matching a
 * channel takes one map lookup per distinct prefix length, so ten thousand clients with a pattern each do not
 * cause a linear scan.
 */
export class Patterns extends Topics {
  /** Pattern index: literal prefix length → literal prefix → topic → compiled glob. */
  readonly #byPrefix: Map<number, Map<string, Map<Topic, Glob>>> = new Map();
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
    if (this.size > size) this.#bucketOf(literalPrefixOf(name)).set(topic, new Glob(topic.name));
    return topic;
  }

  protected override forget(topic: Topic): void {
    super.forget(topic);
    const prefix = literalPrefixOf(topic.name.toString("latin1"));
    const ofLength = this.#byPrefix.get(prefix.length)!;
    const patterns = ofLength.get(prefix)!;
    patterns.delete(topic);
    if (patterns.size > 0) return;
    ofLength.delete(prefix);
    if (ofLength.size === 0) this.#byPrefix.delete(prefix.length);
  }

  /**
   * Returns the patterns that match a channel. `name` is the channel as latin1 text. If a pattern takes too
   * long to match, its subscribers are disconnected so that they do not silently miss the message.
   */
  matching(channel: Buffer, name: string): Topic[] {
    const found: Topic[] = [];
    for (const [length, ofLength] of this.#byPrefix) {
      const patterns = length <= name.length ? ofLength.get(name.slice(0, length)) : undefined;
      if (patterns === undefined) continue;
      for (const [topic, glob] of patterns) {
        const isMatch = this.#matcher.matches(glob, channel);
        if (isMatch) found.push(topic);
        else if (isMatch === undefined) this.#disconnect(topic);
      }
    }
    return found;
  }

  #disconnect({ subscribers }: Topic): void {
    for (const subscriber of subscribers) {
      if (!this.#disconnected.has(subscriber)) subscriber.disconnect(tooSlow);
      this.#disconnected.add(subscriber);
    }
  }

  #bucketOf(literalPrefix: string): Map<Topic, Glob> {
    const ofLength = this.#byPrefix.get(literalPrefix.length) ?? new Map<string, Map<Topic, Glob>>();
    this.#byPrefix.set(literalPrefix.length, ofLength);
    const patterns = ofLength.get(literalPrefix) ?? new Map<Topic, Glob>();
    ofLength.set(literalPrefix, patterns);
    return patterns;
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

/** Returns the part of a pattern before its first special character. */
function literalPrefixOf(pattern: string): string {
  const end = pattern.search(/[*?[\\]/);
  return end < 0 ? pattern : pattern.slice(0, end);
}
