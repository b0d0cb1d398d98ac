import { emptied } from "../base/emptied.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import { NameMap } from "./name-map.ts";
import type { Tracker } from "./tracker.ts";

/** Clients that want to hear of all changes of keys with the same beginning. */
export interface Prefix {
  readonly trackers: Set<Tracker>;
  /** Keys that have changed in this turn, as latin1 text, and who has changed each of them last. */
  changed: NameMap<ReplyWriter | undefined>;
}

/** The prefixes of CLIENT TRACKING ON BCAST. A key costs one look for each length that a prefix has. */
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
    prefix.trackers.add(tracker);
    tracker.prefixes.set(name, prefix);
  }

  /** A client wants to hear of none of its prefixes any more. */
  leave(tracker: Tracker): void {
    for (const name of tracker.prefixes.keys()) {
      const ofLength = this.#byLength.get(name.length)!;
      const prefix = ofLength.get(name)!;
      prefix.trackers.delete(tracker);
      if (prefix.trackers.size === 0) ofLength.delete(name);
      if (ofLength.size === 0) this.#byLength.delete(name.length);
    }
    tracker.prefixes.clear();
  }

  /** A key has changed. Returns whether a client wants to hear of that. */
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

  /** The prefixes with changes since the last call. */
  takeChanged(): Prefix[] {
    const taken = [...this.#changed].map((prefix) => ({ ...prefix }));
    for (const prefix of this.#changed) prefix.changed = new NameMap();
    this.#changed = emptied(this.#changed);
    return taken;
  }
}
