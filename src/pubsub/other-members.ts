import { emptied } from "../base/emptied.ts";
import type { Relay, RelayListener } from "../peers/contract.ts";
import { FieldReader, FrameDamage } from "../peers/fields.ts";
import type { Clock } from "../platform/clock.ts";
import type { NodeId } from "../raft/types.ts";
import type { TopicKind } from "./contract.ts";
import type { SharedSetting, SharedSettings } from "./shared-settings.ts";
import type { Topic, Topics } from "./topic.ts";
import { type RelayedWords, readWords, WordWriter } from "./words.ts";

export interface OtherMembersParts {
  readonly relay: Relay;
  readonly clock: Clock;
  readonly topics: Readonly<Record<TopicKind, Topics>>;
  readonly settings: SharedSettings;
  /** Gives a message of another member's client to the subscribers here. `ageMs`: that member has held it for so long. */
  deliver(kind: "channel" | "shard", channel: Buffer, message: Buffer, ageMs?: number): void;
}

/**
 * Tells the other members what clients publish here and how many subscribers each topic has, and hears the same from them. All of a
 * turn goes in one message to each member. Every message goes to every member, whoever has subscribed: a client may subscribe at one
 * member and publish at another one right after.
 */
export class OtherMembers implements RelayListener {
  readonly #parts: OtherMembersParts;
  readonly #unsent = new WordWriter();
  /** Topics whose number of subscribers here has changed in this turn. */
  #changed = new Set<Topic>();
  #isPlanned = false;
  /** Numbers of subscribers that each other member has told. */
  readonly #told = new Map<NodeId, Map<Topic, number>>();
  readonly #reader = new FieldReader();

  constructor(parts: OtherMembersParts) {
    this.#parts = parts;
    parts.relay.onRelayed(this);
  }

  publish(kind: "channel" | "shard", channel: Buffer, message: Buffer): void {
    if (this.#parts.relay.isAlone) return;
    this.#unsent.publishes(kind, channel, message);
    if (this.#unsent.bytes >= wordBytesMax) this.flush();
    else this.#flushSoon();
  }

  /** The number of subscribers of a topic has changed here. */
  changed(topic: Topic): void {
    if (this.#parts.relay.isAlone) return;
    this.#changed.add(topic);
    this.#flushSoon();
  }

  /** A client has changed a setting that holds at all members. */
  share(setting: SharedSetting): void {
    this.#unsent.sets(setting);
    this.#flushSoon();
  }

  /** Sends what this turn has brought. The server calls it before it sends replies: what is acknowledged is on its way. */
  flush(): void {
    for (const { kind, name, subscribers } of this.#changed)
      this.#unsent.counts(kind, name.toString("latin1"), subscribers.size);
    this.#changed = emptied(this.#changed);
    if (this.#unsent.bytes > 0) this.#parts.relay.relay(this.#unsent.take());
  }

  opened(id: NodeId): void {
    const writer = new WordWriter();
    writer.begins();
    for (const setting of this.#parts.settings.all) writer.sets(setting);
    const { channel, pattern, shard } = this.#parts.topics;
    this.#tell(
      id,
      writer,
      [channel, pattern, shard].map((topics) => topics.all()),
    );
  }

  relayed(from: NodeId, payload: Buffer, ageMs?: number): void {
    this.#reader.begin(payload, 0, payload.length);
    try {
      readWords(this.#reader, this.#wordsOf(from, ageMs));
    } catch (error) {
      if (!(error instanceof FrameDamage)) throw error;
      // The other member is faulty. What it has told of its subscribers cannot be trusted either.
      this.silent(from);
    }
  }

  silent(from: NodeId): void {
    const told = this.#told.get(from);
    this.#told.delete(from);
    for (const [topic, count] of told ?? []) this.#add(topic, -count);
  }

  /** Tells a member all numbers of subscribers, some in each turn. What changes meanwhile is sent to all members anyway. */
  #tell(id: NodeId, writer: WordWriter, rest: Iterator<Topic>[]): void {
    for (let told = 0; told < countsPerTurn && rest.length > 0; ) {
      const { done, value } = rest[0]!.next();
      if (done) rest.shift();
      else if (value.subscribers.size > 0) {
        writer.counts(value.kind, value.name.toString("latin1"), value.subscribers.size);
        told++;
      }
    }
    this.#parts.relay.relay(writer.take(), id);
    if (rest.length > 0) this.#parts.clock.nextTurn(() => this.#tell(id, writer, rest));
  }

  #wordsOf(from: NodeId, ageMs: number | undefined): RelayedWords {
    return {
      begins: () => this.silent(from),
      counts: (kind, name, count) => this.#heard(from, kind, name, count),
      sets: (setting) => this.#parts.settings.heard(setting),
      publishes: (kind, channel, message) => this.#parts.deliver(kind, channel, message, ageMs),
    };
  }

  #heard(from: NodeId, kind: TopicKind, name: string, count: number): void {
    const topic = this.#parts.topics[kind].obtain(name);
    const told = this.#told.get(from) ?? new Map<Topic, number>();
    this.#told.set(from, told);
    const before = told.get(topic) ?? 0;
    if (count === 0) told.delete(topic);
    else told.set(topic, count);
    this.#add(topic, count - before);
  }

  #add(topic: Topic, more: number): void {
    topic.elsewhere += more;
    this.#parts.topics[topic.kind].release(topic);
  }

  #flushSoon(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#parts.clock.nextTurn(() => {
      this.#isPlanned = false;
      this.flush();
    });
  }
}

/** More words than that are not gathered: a message to a member has room for one more of the longest messages. */
const wordBytesMax = 1_048_576;
/** Topics that one turn tells a new member: under 5 ms. */
const countsPerTurn = 10_000;
