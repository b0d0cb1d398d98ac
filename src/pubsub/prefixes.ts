import { emptied } from "../base/emptied.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import { NameMap } from "./name-map.ts";
import type { Tracker } from "./tracker.ts";

/** A CLIENT TRACKING BCAST prefix, with the clients that track all keys starting with it. */
export interface Prefix {
  readonly trackers: Set<Tracker>;
  /**
   * The keys changed in this event loop iteration (as latin1). Each maps to the reply writer that identifies
   * the client that last changed it, for NOLOOP.
   */
  changed: NameMap<ReplyWriter | undefined>;
}

/** The measured memory of a prefix that one client tracks, without its name. */
const bytesPerPrefix = 680;

/**
 * Index of the prefixes of CLIENT TRACKING ON BCAST. A changed key costs one lookup per distinct prefix
 * length.
 */
export class Prefixes {
  readonly #byLength: Map<number, NameMap<Prefix>> = new Map();
  #changed: Set<Prefix> = new Set();

  get size(): number {
    let size = 0;
    for (const prefixes of this.#byLength.values()) size += prefixes.size;
    return size;
  }

  join(name: string, tracker: Tracker): void {
    const ofLength = this.#byLength.get(name.length) ?? new NameMap<Prefix>();
    this.#byLength.set(name.length, ofLength);
    const prefix = ofLength.get(name) ?? { trackers: new Set(), changed: new NameMap() };
    ofLength.set(name, prefix);
    if (!prefix.trackers.has(tracker)) tracker.prefixBytes += bytesPerPrefix + name.length;
    prefix.trackers.add(tracker);
    tracker.prefixes.set(name, prefix);
  }

  /** Removes a client from all of its prefixes. */
  leave(tracker: Tracker): void {
    for (const name of tracker.prefixes.keys()) {
      const ofLength = this.#byLength.get(name.length)!;
      const prefix = ofLength.get(name)!;
      prefix.trackers.delete(tracker);
      if (prefix.trackers.size === 0) ofLength.delete(name);
      if (ofLength.size === 0) this.#byLength.delete(name.length);
    }
    tracker.prefixes.clear();
    tracker.prefixBytes = 0;
  }

  /**
   * Records that a key was changed by the client with reply writer `by`. Returns whether any tracked prefix
   * matches.
   */
  changed(key: string, by: ReplyWriter | undefined): boolean {
    let isWanted = false;
    for (const [length, ofLength] of this.#byLength) {
      const prefix = length <= key.length ? ofLength.get(key.slice(0, length)) : undefined;
      if (prefix === undefined) continue;
      prefix.changed.set(key, by);
      this.#changed.add(prefix);
      isWanted = true;
    }
    return isWanted;
  }

  /** Returns the prefixes whose keys have changed since the last call, and resets their change lists. */
  takeChanged(): Prefix[] {
    if (this.#changed.size === 0) return [];
    const taken = [...this.#changed].map((prefix) => ({ ...prefix }));
    for (const prefix of this.#changed) prefix.changed = new NameMap();
    this.#changed = emptied(this.#changed);
    return taken;
  }
}
