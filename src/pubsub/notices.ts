import type { Change, Changes, Miss } from "../engine/state/changes.ts";
import { classOf, readClasses, showClasses, unknownClass } from "./notice-classes.ts";

export interface NoticesParts {
  readonly events: Changes;
  /** The member applies old entries of the log, whose events may have been told before. */
  readonly isOld: () => boolean;
  /** Gives a notice to the subscribers of a channel. `isShared`: other members tell their own subscribers. */
  readonly tell: (channel: Buffer, message: Buffer, isShared: boolean) => void;
}

/**
 * Tells subscribers what becomes of keys, as Redis' keyspace notifications do. Each member tells its own subscribers what it applies,
 * so each of them hears an event once, at any member. While no client here has subscribed to such channels, nothing is built.
 */
export class Notices {
  readonly #parts: NoticesParts;
  #classes: ReadonlySet<string> = new Set();
  /** Subscriptions of this member's clients that may hear notices. */
  #subscriptions = 0;
  #stop: (() => void) | undefined;

  constructor(parts: NoticesParts) {
    this.#parts = parts;
  }

  /** The classes in the words of `notify-keyspace-events`. */
  get classes(): string {
    return showClasses(this.#classes);
  }

  /** Sets the classes, or returns an error. */
  choose(text: string): string {
    const classes = readClasses(text);
    if (classes === undefined) return unknownClass;
    this.#classes = classes;
    this.#listen();
    return "";
  }

  /** A client has subscribed to a channel or pattern that may hear notices, or has ended that. */
  subscribed(more: 1 | -1): void {
    this.#subscriptions += more;
    this.#listen();
  }

  /** Listens to the engine if somebody wants to hear. */
  #listen(): void {
    const { events } = this.#parts;
    const hasChannel = this.#classes.has("K") || this.#classes.has("E");
    const isWanted = hasChannel && this.#subscriptions > 0;
    if (isWanted && this.#stop === undefined) this.#stop = events.listen((changes) => this.#changed(changes));
    if (!isWanted) {
      this.#stop?.();
      this.#stop = undefined;
    }
    // Only the member that serves a read knows of the miss: it tells the subscribers of all members.
    events.onMiss = hasChannel && this.#classes.has("m") ? (miss) => this.#missed(miss) : undefined;
  }

  #changed(changes: readonly Change[]): void {
    if (this.#parts.isOld()) return;
    for (const [i, change] of changes.entries()) {
      this.#parts.events.messages.sendBefore(i);
      const { db, key, event } = change;
      if (key === undefined) continue;
      // Redis makes the new key of RENAME and MOVE before it tells of the old one.
      const maker = makesOther.includes(event) ? changes[i + 1] : change;
      if (maker?.key !== undefined && (maker.isNew || makesAnew.includes(event)) && !isMadeBefore(event))
        this.#tell(maker.db, maker.key, "new");
      this.#tell(db, key, event);
    }
  }

  #missed({ db, key, isShared }: Miss): void {
    if (!this.#parts.isOld()) this.#tell(db, key, "keymiss", isShared);
  }

  #tell(db: number, key: Buffer, event: string, isShared = true): void {
    if (!this.#classes.has(classOf(event) ?? "none")) return;
    const name = Buffer.from(event);
    if (this.#classes.has("K"))
      this.#parts.tell(Buffer.concat([Buffer.from(`__keyspace@${db}__:`), key]), name, isShared);
    if (this.#classes.has("E")) this.#parts.tell(Buffer.from(`__keyevent@${db}__:${event}`), key, isShared);
  }
}

/** Events of keys that give their value to another one, which is told of next. */
const makesOther: readonly string[] = ["rename_from", "move_from"];
/** Events for which Redis makes the key anew, also if it was there. */
const makesAnew: readonly string[] = ["rename_from", "move_from", "copy_to", "restore"];

/** The key was told of as new with the event before. */
function isMadeBefore(event: string): boolean {
  return event === "rename_to" || event === "move_to";
}
