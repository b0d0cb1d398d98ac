import type { Outcome, ReadMode, Reply } from "../history/history.ts";
import type { Commands, Numbered } from "../history/wire.ts";
import { type Violation, Violations } from "./checker.ts";

/** A list to which clients push unique entries, and which they read. */
export const journalKey = "journal";
/** A list to whose tail clients push unique entries while others pop from its head. */
export const queueKey = "queue";

/** One attempt of a command. A session write may be sent several times. */
export interface Sent {
  readonly action: Commands;
  readonly process: string;
  readonly number: Numbered | undefined;
  readonly mode: ReadMode;
  readonly outcome: Outcome;
  readonly reply: Reply;
  readonly start: number;
  readonly end: number;
}

/** The combined result of all attempts to push an entry: it was pushed between `start` and `end`. */
interface Push {
  start: number;
  end: number;
  isRefused: boolean;
}

/**
 * Checks a list against the clients' commands and replies, and against `left`, its content at the end of the
 * run. `isWhole` means that nothing deleted the whole list during the run.
 */
export function checkList(
  key: string,
  sent: readonly Sent[],
  left: readonly string[],
  isWhole: boolean,
): readonly Violation[] {
  return new ListJudge(key, sent, left).judge(isWhole);
}

class ListJudge {
  readonly #violations: Violations = new Violations("lists");
  readonly #key: string;
  readonly #left: readonly string[];
  readonly #pushes: Map<string, Push> = new Map();
  /** The write that popped each entry. */
  readonly #takenBy: Map<string, string> = new Map();
  /** Writes with an unknown outcome, which may have popped an entry that no client received. */
  readonly #openTakes: Set<string> = new Set();
  readonly #reads: Sent[] = [];

  constructor(key: string, sent: readonly Sent[], left: readonly string[]) {
    this.#key = key;
    this.#left = left;
    for (const one of sent) {
      const [[name, of, entry = ""] = []] = one.action.argument;
      if (of !== key) continue;
      if (name === "RPUSH") this.#pushed(entry, one);
      else if (name === "LPOP") this.#taken(one);
      else if (name === "LRANGE" && Array.isArray(one.reply)) this.#reads.push(one);
    }
  }

  judge(isWhole: boolean): readonly Violation[] {
    this.#judgeEntries();
    this.#judgeTakes();
    if (isWhole) {
      this.#judgeLosses();
      for (const read of this.#reads) this.#judgeRead(read);
    }
    return this.#violations.all;
  }

  #pushed(entry: string, { outcome, reply, start, end }: Sent): void {
    const push = this.#pushes.get(entry) ?? { start, end: Number.POSITIVE_INFINITY, isRefused: true };
    this.#pushes.set(entry, push);
    push.start = Math.min(push.start, start);
    // An error reply also has a known outcome, so check the reply's type.
    const isDone = outcome === "known" && typeof reply === "number";
    if (isDone) push.end = Math.min(push.end, end);
    if (isDone || outcome === "unknown") push.isRefused = false;
  }

  #taken({ process, number, outcome, reply, start }: Sent): void {
    const write = number === undefined ? `${process} at ${start}` : `${number.session}/${number.sequence}`;
    if (outcome === "unknown") this.#openTakes.add(write);
    if (outcome !== "known" || typeof reply !== "string") return;
    const before = this.#takenBy.get(reply);
    if (before !== undefined) this.#add(`${reply} was taken twice: by ${before} and by ${write}`);
    this.#takenBy.set(reply, write);
  }

  /** Checks that each remaining entry is unique, was pushed, and is in real-time order. */
  #judgeEntries(): void {
    const found = new Set<string>();
    /** The latest start time among the pushes of the preceding entries. */
    let begun = 0;
    for (const entry of this.#left) {
      const push = this.#pushes.get(entry);
      if (found.has(entry)) this.#add(`${entry} is there twice, and was pushed once`);
      if (push === undefined || push.isRefused) this.#add(`${entry} is there, and was not pushed`);
      if (push !== undefined && push.end < begun)
        this.#add(`${entry} follows an element that was pushed later`);
      begun = Math.max(begun, push?.start ?? 0);
      found.add(entry);
    }
  }

  #judgeTakes(): void {
    const left = new Set(this.#left);
    for (const [entry, write] of this.#takenBy) {
      const push = this.#pushes.get(entry);
      if (push === undefined || push.isRefused)
        this.#add(`${entry} was taken by ${write}, and was not pushed`);
      if (left.has(entry)) this.#add(`${entry} was taken by ${write}, and is still there`);
    }
  }

  /** Checks that every acknowledged entry is still in the list or was popped. */
  #judgeLosses(): void {
    const left = new Set(this.#left);
    const returned = new Set(this.#takenBy.values());
    const open = [...this.#openTakes].filter((write) => !returned.has(write)).length;
    const missing = [...this.#pushes]
      .filter(
        ([entry, { end }]) => end < Number.POSITIVE_INFINITY && !left.has(entry) && !this.#takenBy.has(entry),
      )
      .map(([entry]) => entry);
    if (missing.length > open)
      this.#add(`${missing.join(", ")}: acknowledged, gone, and at most ${open} of them taken by somebody`);
  }

  /** Checks a read of an append-only list, which must be a prefix of the final list. */
  #judgeRead({ process, mode, reply, start }: Sent): void {
    const seen = reply as readonly string[];
    const differs = seen.findIndex((entry, i) => entry !== this.#left[i]);
    if (differs >= 0)
      this.#add(`${seen[differs]} was read by ${process} at ${start} in a place that it never had`);
    if (mode === "stale") return;
    const missed = this.#left
      .slice(seen.length)
      .find((entry) => (this.#pushes.get(entry)?.end ?? start) < start);
    if (missed !== undefined)
      this.#add(`${missed} was acknowledged before ${start}, when ${process} did not see it`);
  }

  #add(text: string): void {
    this.#violations.add(`In the list ${this.#key}, ${text}.`);
  }
}
