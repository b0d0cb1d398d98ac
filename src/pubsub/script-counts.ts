import { limits } from "../base/limits.ts";
import {
  type CountChange,
  type CountView,
  type LiveCounts,
  type ReplicatedCounts,
  type TopicKind,
  topicKinds,
} from "../engine/state/scripts/subscriber-counts.ts";
import { NameMap } from "./name-map.ts";
import type { Patterns } from "./patterns.ts";
import type { Topics } from "./topic.ts";

type AllTopics = Readonly<Record<TopicKind, Topics> & { pattern: Patterns }>;

/**
 * Gives scripts this member's subscriber counts, and tracks where the replicated counts differ from them.
 * Tracking starts with the first logged script, so Pub/Sub without scripts never writes to the log.
 */
export class ScriptCounts implements LiveCounts {
  readonly patterns: LiveCounts["patterns"];
  readonly #topics: AllTopics;
  readonly #replicated: ReplicatedCounts;
  /** The changes that are not proposed yet, and the last proposed one of each topic, by kind and name. */
  readonly #unsent = new NameMap<CountChange>();
  readonly #inFlight = new NameMap<CountChange>();
  /** The comparison of all topics that is in progress. */
  #scan: Iterator<number> | undefined;
  /** The view of the last such comparison; undefined before the first. */
  #scanned: CountView | undefined;

  constructor(topics: AllTopics, replicated: ReplicatedCounts) {
    this.patterns = topics.pattern.index;
    this.#topics = topics;
    this.#replicated = replicated;
  }

  countOf(kind: TopicKind, name: string): number {
    return this.#topics[kind].find(name)?.count ?? 0;
  }

  *names(kind: TopicKind): Iterable<string> {
    for (const { name } of this.#topics[kind].all()) yield name.toString("latin1");
  }

  get isEmpty(): boolean {
    const { channel, pattern, shard } = this.#topics;
    return channel.size + pattern.size + shard.size === 0;
  }

  get isReplicated(): boolean {
    return this.#isScanStarted && this.#scan === undefined && this.#unsent.size === 0;
  }

  changed(kind: TopicKind, name: string): void {
    this.#compare(kind, name);
    // No further script may come, and until an iterator is advanced, V8 retains every hash table that its Map has replaced.
    if (this.#scan !== undefined) this.#continueScan(1);
  }

  #compare(kind: TopicKind, name: string): void {
    if (this.#scanned === undefined || name.length > limits.countedChannelBytesMax) return;
    const key = kind + name;
    const count = this.countOf(kind, name);
    const expected = this.#inFlight.get(key)?.[2] ?? this.#replicated.own.countOf(kind, name);
    if (count === expected) this.#unsent.delete(key);
    else this.#unsent.set(key, [kind, name, count]);
  }

  takeUpdate(): readonly CountChange[] {
    this.#continueScan(limits.countUpdateBytes);
    const update: CountChange[] = [];
    let bytes = 0;
    for (const change of this.#unsent.values()) {
      const [kind, name] = change;
      this.#unsent.delete(kind + name);
      this.#inFlight.set(kind + name, change);
      update.push(change);
      bytes += name.length + bytesPerChange;
      if (bytes >= limits.countUpdateBytes) break;
    }
    return update;
  }

  settle(update: readonly CountChange[]): void {
    for (const change of update) {
      const [kind, name] = change;
      if (this.#inFlight.get(kind + name) === change) this.#inFlight.delete(kind + name);
      this.#compare(kind, name);
    }
  }

  get #isScanStarted(): boolean {
    return this.#scanned === this.#replicated.own;
  }

  #continueScan(bytesMax: number): void {
    if (!this.#isScanStarted) {
      this.#scanned = this.#replicated.own;
      this.#scan = this.#compareAll();
    }
    for (let bytes = 0; this.#scan !== undefined && bytes < bytesMax;) {
      const { done, value } = this.#scan.next();
      if (done) this.#scan = undefined;
      else bytes += value;
    }
  }

  /** Yields the size of each topic after comparing it. */
  *#compareAll(): Iterator<number> {
    for (const counts of [this.#replicated.own, this])
      for (const kind of topicKinds)
        for (const name of counts.names(kind)) {
          this.#compare(kind, name);
          yield name.length + bytesPerChange;
        }
  }
}

/** The size of a change in a log entry, without the name. */
const bytesPerChange = 24;
