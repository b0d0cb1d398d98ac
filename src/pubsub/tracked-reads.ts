import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { keyPositions, keySpecsOf } from "../protocol/commands/keys.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import { NameMap } from "./name-map.ts";
import type { Tracker } from "./tracker.ts";

/** A read of a tracking client that another member is executing. */
export interface TrackedRead {
  readonly tracker: Tracker;
  readonly keys: readonly string[];
  /** The keys that may have changed since the read was sent. */
  readonly changed: Set<string>;
}

/** The outstanding forwarded reads. A change can overtake a reply, because they arrive on different connections. */
export class TrackedReads {
  readonly #byKey: NameMap<Set<TrackedRead>> = new NameMap();

  add(tracker: Tracker, keys: readonly string[]): TrackedRead {
    const read = { tracker, keys, changed: new Set<string>() };
    for (const key of keys) this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<TrackedRead>()).add(read));
    tracker.forwardedReads.add(read);
    return read;
  }

  /** Returns false if the read was already removed. */
  remove(read: TrackedRead): boolean {
    for (const key of read.keys) {
      const reads = this.#byKey.get(key);
      if (reads?.delete(read) && reads.size === 0) this.#byKey.delete(key);
    }
    return read.tracker.forwardedReads.delete(read);
  }

  changed(key: string, by?: ReplyWriter): void {
    if (this.#byKey.size === 0) return;
    for (const { tracker, changed } of this.#byKey.get(key) ?? [])
      if (!(tracker.noLoop && tracker.out === by)) changed.add(key);
  }

  /** Records that any key may have changed. */
  changedAll(): void {
    for (const key of this.#byKey.keys()) this.changed(key);
  }
}

/** Appends the keys of a read-only command, or the declared keys of a script. */
export function addReadKeys(keys: string[], command: Command, args: Arguments): void {
  if (!command.flags.includes("readonly") && command.script === undefined) return;
  for (const spec of keySpecsOf(command))
    for (const at of keyPositions(spec, args, 0) ?? []) if (at < args.count) keys.push(args.text(at));
}
