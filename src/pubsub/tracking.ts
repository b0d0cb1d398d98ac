import { limits } from "../base/limits.ts";
import type { Changes } from "../engine/state/changes.ts";
import type { Clock } from "../platform/clock.ts";
import type { Arguments } from "../protocol/arguments.ts";
import { keyPositions, keySpecsOf } from "../protocol/commands/keys.ts";
import type { Command } from "../protocol/commands/row.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import { Invalidation } from "./invalidation.ts";
import { NameMap } from "./name-map.ts";
import { Prefixes } from "./prefixes.ts";
import type { Tracker } from "./tracker.ts";

export interface TrackingParts {
  readonly events: Changes;
  readonly clock: Clock;
  /** This member hears of all changes: it leads, or has a leader. */
  readonly hasLeader: () => boolean;
  /** How many keys may be remembered; 0: any number. */
  readonly keysMax: () => number;
}

/**
 * Tells clients which of the keys that they have read, and may keep copies of, have changed: CLIENT TRACKING. A key is remembered when
 * the read is carried out, and forgotten with its first change.
 *
 *     read ──► table: key ──► clients        change ──► "invalidate" to each of them
 *                     prefix ─► clients      changes of a turn ──► one "invalidate" to each of them (BCAST)
 */
export class Tracking {
  readonly #parts: TrackingParts;
  /** Clients that have switched tracking on. */
  readonly trackers: Set<Tracker> = new Set();
  /** Who may have a copy, by the key as latin1 text. Most keys have one client. */
  readonly #readers: NameMap<Tracker | Set<Tracker>> = new NameMap();
  #readersBytes = 0;
  /** Copies that clients may have: a key counts once for each of its readers. */
  copies = 0;
  /** Walks through the keys, round and round, to find the next one to forget where there are too many. */
  #walk: Iterator<string> = this.#readers.keys();
  readonly prefixes: Prefixes = new Prefixes();
  #isPlanned = false;
  #hadLeader = true;
  #stop: (() => void) | undefined;

  constructor(parts: TrackingParts) {
    this.#parts = parts;
  }

  /** Keys of which a client may have a copy. */
  get keys(): number {
    return this.#readers.size;
  }

  /** A client has switched tracking on. */
  add(tracker: Tracker): void {
    this.trackers.add(tracker);
    if (this.#stop !== undefined) return;
    this.#hadLeader = this.#parts.hasLeader();
    this.#stop = this.#parts.events.listen((changes, by) => {
      let isAll = false;
      for (const { key } of changes) {
        if (key === undefined) isAll = true;
        else this.#changed(key.toString("latin1"), by);
      }
      if (isAll) this.#forgetAll();
    });
  }

  /** A client has switched tracking off, or has disconnected. */
  remove(tracker: Tracker): void {
    this.prefixes.leave(tracker);
    if (!this.trackers.delete(tracker) || this.trackers.size > 0) return;
    this.#stop?.();
    this.#stop = undefined;
    this.#clear();
  }

  /** A client reads keys: remembers those, if it wants to hear of them. Of a script, its commands count and not its KEYS. */
  reads(tracker: Tracker, command: Command, args: Arguments): void {
    if (!tracker.remembersReads || !command.flags.includes("readonly") || command.script !== undefined)
      return;
    for (const spec of keySpecsOf(command))
      for (const at of keyPositions(spec, args, 0) ?? []) this.#remember(args.text(at), tracker);
    while (this.#readersBytes > limits.trackedBytesMax) this.#forgetOne();
    this.#forgetSome();
  }

  /** Sends what this turn has brought for clients with BCAST. The server calls it before it sends replies. */
  flush(): void {
    for (const { trackers, changed } of this.prefixes.takeChanged()) {
      const all = new Invalidation([...changed.keys()].sort());
      for (const tracker of trackers) {
        const { noLoop, out } = tracker;
        if (noLoop && [...changed.values()].includes(out)) {
          const others = [...changed.keys()].filter((key) => changed.get(key) !== out);
          if (others.length > 0) tracker.tell(new Invalidation(others.sort()));
        } else tracker.tell(all);
      }
    }
  }

  /** A member without a leader misses changes: its clients forget everything. What they read from then on is told of again. */
  tick(): void {
    if (this.trackers.size === 0) return;
    this.#forgetSome();
    const hasLeader = this.#parts.hasLeader();
    if (this.#hadLeader && !hasLeader) this.#forgetAll();
    this.#hadLeader = hasLeader;
  }

  #remember(key: string, tracker: Tracker): void {
    const readers = this.#readers.get(key);
    if (readers === tracker || (readers instanceof Set && readers.has(tracker))) return;
    this.copies++;
    if (readers === undefined) {
      this.#readers.set(key, tracker);
      this.#readersBytes += key.length + readerBytes;
    } else if (!(readers instanceof Set)) {
      this.#readers.set(key, new Set([readers, tracker]));
      this.#readersBytes += readerBytes;
    } else {
      readers.add(tracker);
      this.#readersBytes += readerBytes;
    }
  }

  #changed(key: string, by: ReplyWriter | undefined): void {
    if (this.prefixes.changed(key, by) && !this.#isPlanned) {
      this.#isPlanned = true;
      this.#parts.clock.nextTurn(() => {
        this.#isPlanned = false;
        this.flush();
      });
    }
    this.#invalidate(key, by);
  }

  /** Tells the readers of a key to drop it. */
  #invalidate(key: string, by: ReplyWriter | undefined): void {
    const found = this.#readers.get(key);
    if (found === undefined) return;
    const readers = found instanceof Set ? found : [found];
    this.#readers.delete(key);
    const copies = found instanceof Set ? found.size : 1;
    this.copies -= copies;
    this.#readersBytes -= key.length + readerBytes * copies;
    const message = new Invalidation([key]);
    for (const reader of readers)
      if (reader.isOn && !reader.isBroadcast && !(reader.noLoop && reader.out === by)) reader.tell(message);
  }

  /** The table has too many keys: tells the clients of one key to drop it, as if it had changed. */
  #forgetOne(): void {
    const { done, value } = this.#walk.next();
    if (done) this.#walk = this.#readers.keys();
    else this.#invalidate(value, undefined);
  }

  /** Forgets keys beyond `tracking-table-max-keys`, not all at once where that was lowered. */
  #forgetSome(): void {
    const most = this.#parts.keysMax();
    if (most === 0) return;
    for (let i = 0; i < forgottenAtOnce && this.#readers.size > most; i++) this.#forgetOne();
  }

  #forgetAll(): void {
    this.#clear();
    const everything = new Invalidation(undefined);
    for (const tracker of this.trackers) tracker.tell(everything);
  }

  #clear(): void {
    this.#readers.clear();
    this.copies = 0;
    this.#readersBytes = 0;
    this.#walk = this.#readers.keys();
  }
}

/** Keys that are forgotten in a turn for their number: about a millisecond. */
const forgottenAtOnce = 1_000;
/** Memory of a key in the table beside its bytes, and of each further client. */
const readerBytes = 100;
