import type { KeyState } from "../../../src/protocol/key-state.ts";

/** The change that one revision made to one key. */
export interface LoggedChange {
  readonly revision: number;
  /** The key, with one character per byte. */
  readonly key: string;
  /** The key's state after the change, or undefined if it was deleted. */
  readonly state: KeyState | undefined;
  readonly previous: KeyState | undefined;
  /** The key's last keyspace event in this revision, named as in Redis: "set", "del", "expired" … */
  readonly event: string;
}

export type Changed = Pick<LoggedChange, "key" | "state" | "event">;

/** All changes to database 0 in log order, as reported by the first member that applied them. */
export class ChangeLog {
  /** The last revision that changed a key. */
  last = 0;
  /** The current state of each key. */
  readonly present: Map<string, KeyState> = new Map();
  readonly #all: LoggedChange[] = [];
  readonly #byKey: Map<string, LoggedChange[]> = new Map();

  /** Adds the changes of the next revision, one per key. Returns them with each key's previous state. */
  add(revision: number, changed: readonly Changed[]): readonly LoggedChange[] {
    this.last = revision;
    const changes = changed.map((change) => ({
      ...change,
      revision,
      previous: this.present.get(change.key),
    }));
    for (const change of changes) {
      const { key, state } = change;
      if (state === undefined) this.present.delete(key);
      else this.present.set(key, state);
      const ofKey = this.#byKey.get(key);
      if (ofKey === undefined) this.#byKey.set(key, [change]);
      else ofKey.push(change);
      this.#all.push(change);
    }
    return changes;
  }

  /** Returns the changes to the selected keys in the inclusive range of revisions. */
  between(from: number, to: number, isWanted: (key: string) => boolean): readonly LoggedChange[] {
    const found: LoggedChange[] = [];
    for (let i = placeOf(this.#all, from); i < this.#all.length && this.#all[i]!.revision <= to; i++)
      if (isWanted(this.#all[i]!.key)) found.push(this.#all[i]!);
    return found;
  }

  /** Returns the state of the selected keys after a revision. */
  keysAt(revision: number, isWanted: (key: string) => boolean): Map<string, KeyState> {
    const keys = new Map<string, KeyState>();
    for (const [key, changes] of this.#byKey) {
      const state = isWanted(key) ? changes[placeOf(changes, revision + 1) - 1]?.state : undefined;
      if (state !== undefined) keys.set(key, state);
    }
    return keys;
  }
}

/** Returns the index of the first change at or after a revision. */
function placeOf(changes: readonly LoggedChange[], revision: number): number {
  let from = 0;
  let to = changes.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (changes[middle]!.revision < revision) from = middle + 1;
    else to = middle;
  }
  return from;
}

export function showState(state: KeyState | undefined): string {
  if (state === undefined) return "nothing";
  const { type, value, created, modified, version, lease } = state;
  const text = type === "string" ? JSON.stringify(value.toString("latin1").slice(0, 32)) : `a ${type}`;
  const owner = lease === undefined ? "" : ` with lease ${Number(lease.readBigInt64BE())}`;
  return `${text} (created ${created}, modified ${modified}, version ${version}${owner})`;
}

/**
 * Returns the name that identifies a key's owner: its value, or the key itself for LOCK's keys, whose value
 * is empty.
 */
export function ownerName(key: string, value: Buffer): string {
  return value.toString("latin1") || key;
}
