// The script time limits of engine version 7 (the version of the rules for applying log entries). These
// values must never change, because log entries of that version have to replay with their original results.

export const legacyLimitMs = 100;
export const legacyLimitMsMax = 150;
/** The time limit of a script during its penalty period, which starts when the script is aborted. */
export const penaltyLimitMs = 2;
export const penaltyError: string =
  "TOO_LARGE the script takes longer than 2 ms, which is all that it gets for 10 to 80 s after it has passed busy-reply-threshold: it was stopped and has changed nothing. Try again later";

const periodMsMin = 10_000;
const periodMsMax = 80_000;
export const penalizedScriptsMax = 100;
/** Maximum stored length of a script name. A function's name could otherwise be as long as its library. */
const nameBytes = 128;

/** A penalty as it is stored: the script's name, the cluster time at which it ends, and its duration. */
export type Penalty = readonly [name: string, until: number, periodMs?: number];

/** The scripts that have a reduced time limit under engine version 7, because they were recently aborted. */
export class Penalties {
  /** Oldest first. */
  readonly #byName: Map<string, readonly [until: number, periodMs: number]>;

  constructor(stored: readonly Penalty[] = []) {
    this.#byName = new Map(stored.map(([name, until, periodMs = periodMsMin]) => [name, [until, periodMs]]));
  }

  has(name: string, now: number): boolean {
    return this.#byName.size > 0 && (this.#byName.get(name.slice(0, nameBytes))?.[0] ?? now) > now;
  }

  /** Starts a penalty period. It doubles if the script is aborted during or soon after its previous one. */
  add(name: string, now: number): void {
    const byName = this.#byName;
    for (const [each, [until, periodMs]] of byName) if (until + periodMs <= now) byName.delete(each);
    const key = name.slice(0, nameBytes);
    const previousMs = byName.get(key)?.[1] ?? 0;
    byName.delete(key);
    if (byName.size >= penalizedScriptsMax) byName.delete(byName.keys().next().value!);
    const periodMs = Math.min(2 * previousMs || periodMsMin, periodMsMax);
    byName.set(key, [now + periodMs, periodMs]);
  }

  toJSON(): Penalty[] {
    return [...this.#byName].map(([name, times]) => [name, ...times]);
  }
}
