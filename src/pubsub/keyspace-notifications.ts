import type { Change, Changes, Miss } from "../engine/state/changes.ts";
import { expandEventClasses } from "../settings/event-classes.ts";
import { classOf } from "./notification-classes.ts";

export interface KeyspaceNotificationsParts {
  readonly events: Changes;
  /** Whether the member is replaying old log entries, whose events may already have been published. */
  readonly isOld: () => boolean;
  /**
   * Publishes a notification on a channel. `isShared` means that every member generates this event, so it
   * need not be relayed.
   */
  readonly publish: (channel: Buffer, message: Buffer, isShared: boolean) => void;
}

/**
 * Publishes Redis keyspace notifications. Each member notifies its own subscribers of the changes that it
 * applies, so a client receives each event once, whichever member it is connected to. No notifications are
 * built while no local client is subscribed to them.
 */
export class KeyspaceNotifications {
  readonly #parts: KeyspaceNotificationsParts;
  #classes: ReadonlySet<string> = new Set();
  /** Number of local subscriptions that could match a keyspace notification channel. */
  #subscriptions = 0;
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
  subscribed(delta: 1 | -1): void {
    this.#subscriptions += delta;
    this.#listen();
  }

  /**
   * Starts or stops listening to the engine's change events, depending on whether any subscriber needs them.
   */
  #listen(): void {
    const { events } = this.#parts;
    const hasChannel = this.#classes.has("K") || this.#classes.has("E");
    const isWanted = hasChannel && this.#subscriptions > 0;
    if (isWanted && this.#stop === undefined) this.#stop = events.listen((changes) => this.#changed(changes));
    if (!isWanted) {
      this.#stop?.();
      this.#stop = undefined;
    }
    // Only the member that serves a read sees a key miss, so it notifies the subscribers of all members.
    events.onMiss = hasChannel && this.#classes.has("m") ? (miss) => this.#missed(miss) : undefined;
  }

  #changed(changes: readonly Change[]): void {
    if (this.#parts.isOld()) return;
    for (const [i, change] of changes.entries()) {
      this.#parts.events.messages.sendBefore(i);
      const { db, key, event } = change;
      if (key === undefined) continue;
      // For RENAME and MOVE, Redis emits "new" for the destination key before the event for the source key.
      const creation = transferEvents.includes(event) ? changes[i + 1] : change;
      if (
        creation?.key !== undefined &&
        (creation.isNew || recreateEvents.includes(event)) &&
        !wasAnnouncedAsNew(event)
      )
        this.#notify(creation.db, creation.key, "new");
      this.#notify(db, key, event);
    }
  }

  #missed({ db, key, isShared }: Miss): void {
    if (!this.#parts.isOld()) this.#notify(db, key, "keymiss", isShared);
  }

  #notify(db: number, key: Buffer, event: string, isShared = true): void {
    if (!this.#classes.has(classOf(event) ?? "none")) return;
    const name = Buffer.from(event);
    if (this.#classes.has("K"))
      this.#parts.publish(Buffer.concat([Buffer.from(`__keyspace@${db}__:`), key]), name, isShared);
    if (this.#classes.has("E"))
      this.#parts.publish(Buffer.from(`__keyevent@${db}__:${event}`), key, isShared);
  }
}

/** Events on the source key of RENAME or MOVE. The next change is always for the destination key. */
const transferEvents: readonly string[] = ["rename_from", "move_from"];
/** Events for which Redis recreates the destination key, and so emits "new" even if it existed. */
const recreateEvents: readonly string[] = ["rename_from", "move_from", "copy_to", "restore"];

/** Whether "new" was already emitted for this key along with the preceding event. */
function wasAnnouncedAsNew(event: string): boolean {
  return event === "rename_to" || event === "move_to";
}
