import type { KeyState } from "../../../src/protocol/key-state.ts";

/** What one revision has done to a key. */
export interface LoggedChange {
  readonly revision: number;
  /** Its bytes, a character each. */
  readonly key: string;
  /** The key behind the change; undefined: it is gone. */
  readonly state: KeyState | undefined;
  readonly previous: KeyState | undefined;
  /** What happened to it last in this revision, in Redis' words: "set", "del", "expired" … */
  readonly event: string;
}

export type Changed = Pick<LoggedChange, "key" | "state" | "event">;

/** All changes of the first database in the order of the log, as the first member told them that carried them out. */
export class ChangeLog {
  /** The last revision that has changed a key. */
  last = 0;
  /** The keys as they are now. */
  readonly present: Map<string, KeyState> = new Map();
  readonly #all: LoggedChange[] = [];
  readonly #byKey: Map<string, LoggedChange[]> = new Map();

  /** Adds what the next revision has changed, each key once. Returns it with what was there before. */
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

  /** The changes of some keys from one revision on up to another one, which is included. */
  between(from: number, to: number, isWanted: (key: string) => boolean): readonly LoggedChange[] {
    const found: LoggedChange[] = [];
    for (let i = placeOf(this.#all, from); i < this.#all.length && this.#all[i]!.revision <= to; i++)
      if (isWanted(this.#all[i]!.key)) found.push(this.#all[i]!);
    return found;
  }

  /** Some keys as they were behind a revision. */
  keysAt(revision: number, isWanted: (key: string) => boolean): Map<string, KeyState> {
    const keys = new Map<string, KeyState>();
    for (const [key, changes] of this.#byKey) {
      const state = isWanted(key) ? changes[placeOf(changes, revision + 1) - 1]?.state : undefined;
      if (state !== undefined) keys.set(key, state);
    }
    return keys;
  }
}

/** Where the changes of a revision begin, or would stand. */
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

/** Programs name their keys to the checkers by the value. The keys that LOCK makes have none, and go by their own name. */
export function ownerName(key: string, value: Buffer): string {
  return value.toString("latin1") || key;
}
