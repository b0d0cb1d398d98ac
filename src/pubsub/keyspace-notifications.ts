import { noteAllocation } from "../base/memory/allocations.ts";
import type { Change, Changes, Miss } from "../engine/state/changes.ts";
import { expandEventClasses } from "../settings/event-classes.ts";
import type { ShardFeeds, Subscriber } from "./contract.ts";
import { classOf, storedTypeByEvent } from "./notification-classes.ts";

export interface KeyspaceNotificationsParts {
  readonly events: Changes;
  /** Whether the member is replaying old log entries, whose events may already have been published. */
  readonly isOld: () => boolean;
  /** Publishes an event that every member of the shard generates to this member's subscribers. */
  readonly publish: Publish;
  /** Publishes a key miss. `isShared` means that every member of the shard generates it. */
  readonly publishMiss: (channel: Buffer, message: Buffer, isShared: boolean) => void;
  /** Publishes an event that happened in another shard `ageMs` ago. */
  readonly publishFromShard: (channel: Buffer, message: Buffer, ageMs: number) => void;
}

type Publish = (channel: Buffer, message: Buffer) => void;

interface KeyEvent extends Pick<Change, "revision" | "db" | "event"> {
  readonly key: Buffer;
}

interface NotifyingShards {
  readonly feeds: Pick<ShardFeeds, "open">;
  /** Whether a key belongs to this member's shard. */
  owns(db: number, key: Buffer): boolean;
  /** Whether a split or merge has frozen the key's slot. */
  isFrozen(db: number, key: Buffer): boolean;
}

/**
 * Publishes Redis keyspace notifications. Each member notifies its own subscribers of the changes that it
 * applies, so a client receives each event once, whichever member it is connected to. No notifications are
 * built while no local client is subscribed to them.
 */
export class KeyspaceNotifications {
  /** Undefined for a node without a peer port. */
  shards: NotifyingShards | undefined;
  readonly #parts: KeyspaceNotificationsParts;
  #classes: ReadonlySet<string> = new Set();
  /** Number of local subscriptions that could match a keyspace notification channel. */
  #subscriptions = 0;
  /** Those of clients without Redis Cluster semantics. */
  #plainSubscriptions = 0;
  #recorder: ((event: KeyEvent) => void) | undefined;
  /** The events of frozen slots. Such a key expires in two shards, and only its eventual owner may report that. */
  readonly #withheld: KeyEvent[] = [];
  #stop: (() => void) | undefined;

  constructor(parts: KeyspaceNotificationsParts) {
    this.#parts = parts;
  }

  /** Selects the event classes to publish. `value` is a valid value of `notify-keyspace-events`. */
  choose(value: string): void {
    this.#classes = expandEventClasses(value);
    this.#listen();
  }

  /** Called when a subscription that could match keyspace notifications is added (1) or removed (-1). */
  subscribed(subscriber: Subscriber, delta: 1 | -1): void {
    this.#subscriptions += delta;
    if (!subscriber.state?.hasClusterSemantics) this.#plainSubscriptions += delta;
    this.#listen();
  }

  /** Whether a subscriber needs the events of the other shards. */
  get needsAllShards(): boolean {
    return this.#plainSubscriptions > 0;
  }

  /** Calls `recorder` with the enabled events of this shard, including replayed ones. Returns a function that stops it. */
  record(recorder: (event: KeyEvent) => void): () => void {
    this.#recorder = recorder;
    this.#listen();
    return () => {
      this.#recorder = undefined;
      this.#listen();
    };
  }

  publishFromShard(db: number, key: Buffer, event: string, ageMs: number): void {
    this.#publish(db, key, event, (channel, message) =>
      this.#parts.publishFromShard(channel, message, ageMs),
    );
  }

  /** Called when a freeze ends. Publishes the withheld events of the keys that this shard now owns. */
  releaseWithheld(revision: number): void {
    for (const event of this.#withheld.splice(0))
      if (this.shards!.owns(event.db, event.key)) this.#emit({ ...event, revision });
  }

  /** Whether a message reports a key miss in another shard. A miss has no revision, so it is relayed like PUBLISH. */
  isForeignMiss(channel: Buffer, message: Buffer): boolean {
    if (this.shards === undefined || !this.#classes.has("m")) return false;
    const match = /^__key(?:event@(\d+)__:keymiss$|space@(\d+)__:)/.exec(channel.toString("latin1", 0, 32));
    if (match === null) return false;
    if (match[1] !== undefined) return !this.shards.owns(Number(match[1]), message);
    const isMiss = message.toString("latin1", 0, 8) === "keymiss";
    return isMiss && !this.shards.owns(Number(match[2]), channel.subarray(match[0].length));
  }

  /**
   * Starts or stops listening to the engine's change events, depending on whether any subscriber needs them.
   */
  #listen(): void {
    const { events } = this.#parts;
    const hasChannel = this.#classes.has("K") || this.#classes.has("E");
    const isWanted = hasChannel && (this.#subscriptions > 0 || this.#recorder !== undefined);
    if (isWanted && this.#stop === undefined)
      this.#stop = events.listen((changes, _by, first) => this.#changed(changes, first));
    if (!isWanted) {
      this.#stop?.();
      this.#stop = undefined;
    }
    // Only the member that serves a read sees a key miss, so it notifies the subscribers of all members.
    events.onMiss = hasChannel && this.#classes.has("m") ? (miss) => this.#missed(miss) : undefined;
  }

  #changed(changes: readonly Change[], first: number): void {
    if (this.#parts.isOld() && this.#recorder === undefined) return;
    for (const [i, change] of changes.entries()) {
      this.#parts.events.messages.sendBefore(first + i);
      const { revision, db, key, event } = change;
      if (key === undefined) continue;
      // For RENAME and MOVE, Redis emits "new" for the destination key before the event for the source key.
      const creation = transferEvents.includes(event) ? changes[i + 1] : change;
      if (
        creation?.key !== undefined &&
        (creation.isNew || recreateEvents.includes(event)) &&
        !wasAnnouncedAsNew(event)
      )
        this.#notify(revision, creation.db, creation.key, "new");
      // Redis reports an overwrite before the event of SET or a STORE command, but after that of a copy.
      this.#notifyOverwrite(change, key, storedTypeByEvent.get(event));
      this.#notify(revision, db, key, event);
      this.#notifyOverwrite(change, key, change.copiedType);
    }
  }

  #notifyOverwrite({ revision, db, oldType }: Change, key: Buffer, newType: string | undefined): void {
    if (oldType === undefined || newType === undefined) return;
    this.#notify(revision, db, key, "overwritten");
    if (newType !== oldType) this.#notify(revision, db, key, "type_changed");
  }

  #missed({ db, key, isShared }: Miss): void {
    if (this.#parts.isOld()) return;
    this.#publish(db, key, "keymiss", (channel, message) =>
      this.#parts.publishMiss(channel, message, isShared),
    );
  }

  #notify(revision: number, db: number, key: Buffer, event: string): void {
    if (!this.#classes.has(classOf(event) ?? "none")) return;
    if (this.shards?.isFrozen(db, key)) this.#withheld.push({ revision, db, key, event });
    else this.#emit({ revision, db, key, event });
  }

  #emit(event: KeyEvent): void {
    this.#recorder?.(event);
    if (this.#subscriptions > 0 && !this.#parts.isOld())
      this.#publish(event.db, event.key, event.event, this.#parts.publish);
  }

  #publish(db: number, key: Buffer, event: string, publish: Publish): void {
    if (this.#classes.has("K")) {
      noteAllocation(garbageBytesPerNotification + key.length);
      publish(Buffer.concat([Buffer.from(`__keyspace@${db}__:`), key]), Buffer.from(event));
    }
    if (this.#classes.has("E")) {
      noteAllocation(garbageBytesPerNotification + key.length);
      publish(Buffer.from(`__keyevent@${db}__:${event}`), key);
    }
  }
}

/** Returns the database whose keyspace notifications a channel carries, if any. */
export function databaseOfChannel(name: string): number | undefined {
  const digits = name.startsWith("__key") ? /^__key(?:space|event)@(\d+)__:/.exec(name)?.[1] : undefined;
  return digits === undefined ? undefined : Number(digits);
}

/** Estimated size of the temporary objects for one keyspace notification. A transaction can cause millions. */
const garbageBytesPerNotification = 544;

/** Events on the source key of RENAME or MOVE. The next change is always for the destination key. */
const transferEvents: readonly string[] = ["rename_from", "move_from"];
/** Events for which Redis recreates the destination key, and so emits "new" even if it existed. */
const recreateEvents: readonly string[] = ["rename_from", "move_from", "copy_to", "restore"];

/** Whether "new" was already emitted for this key along with the preceding event. */
function wasAnnouncedAsNew(event: string): boolean {
  return event === "rename_to" || event === "move_to";
}
