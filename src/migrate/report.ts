import { quoted, visible } from "../remote/escape.ts";

/**
 * The maximum number of names stored per problem, and the number shown in text output. The rest are only
 * counted.
 */
const namesMax = 10_000;
const shownMax = 24;

const plurals = { key: "keys", library: "libraries", user: "users", role: "roles", lease: "leases" } as const;

/** Formats a number of keys: "1 key" or "2 keys". */
export function formatKeyCount(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}

/** Items of one kind that have the same problem. */
interface Problem {
  readonly what: keyof typeof plurals;
  count: number;
  readonly names: Set<string>;
}

/** The results of an import: counts, and the keys and other items that have problems. */
export class ImportReport {
  copied = 0;
  /** The number of keys that were already identical in the cluster. */
  same = 0;
  /** The number of keys copied a second time because they changed in the source. */
  again = 0;
  /** The number of keys deleted from the cluster because the source does not have them. */
  removed = 0;
  /** The number of keys that have expired since the source file was written. */
  expired = 0;
  /** Number of function libraries that were loaded. */
  libraries = 0;
  /** Names of the search indexes that were created. */
  readonly indexes: Set<string> = new Set();
  /** Names of the users that were created. `roles` lists the roles that were created. */
  readonly users: string[] = [];
  readonly roles: string[] = [];
  /** Intended differences between the source and the cluster. They do not fail the import. */
  readonly notes: string[] = [];
  /** Reasons why the application may not work with the copy. They do not fail the import. */
  warnings: readonly string[] = [];
  /** Descriptions of non-key data that was not copied, such as module data. Any entry fails the import. */
  readonly skipped: string[] = [];
  readonly #problems = new Map<string, Problem>();
  /** What the messages call the destination. They are written for a kvorum cluster. */
  destinationName = "the cluster";

  /** Returns a message with `destinationName` in place of "the cluster". */
  forDestination(message: string): string {
    return message.replaceAll("the cluster", this.destinationName);
  }

  /** Records a key that was not copied or that differs, with the reason. */
  add(message: string, db: number, key: Buffer): void {
    const reason = message.replace(/^ERR /, "");
    this.#add("key", reason, `${quoted(key)}${db === 0 ? "" : ` in database ${db}`}`);
  }

  /** Adds a description to `skipped`, unless it is "" or already there. */
  skip(what: string): void {
    if (what !== "" && !this.skipped.includes(what)) this.skipped.push(what);
  }

  /** Removes descriptions from `skipped` before another attempt. */
  clearSkipped(descriptions: readonly string[]): void {
    for (const what of descriptions) this.skipped.splice(this.skipped.indexOf(what), 1);
  }

  /** Records a library, user, role or lease that was not copied or that differs, with the reason. */
  addNamed(what: Problem["what"], reason: string, name: string): void {
    this.#add(what, reason, visible(name));
  }

  #add(what: Problem["what"], reason: string, name: string): void {
    const problem = this.#problems.get(reason) ?? { what, count: 0, names: new Set() };
    this.#problems.set(reason, problem);
    if (!problem.names.has(name) && problem.count++ < namesMax) problem.names.add(name);
  }

  /** Clears the recorded problems before another pass, which will find them again if they persist. */
  clearProblems(): void {
    this.#problems.clear();
  }

  /** Number of keys and other items that have a problem. */
  get problemCount(): number {
    let sum = 0;
    for (const { count } of this.#problems.values()) sum += count;
    return sum;
  }

  /** The problems as text: one line per reason, with the number of affected items and the first few names. */
  get lines(): string[] {
    return [...this.#problems].map(([reason, { what, count, names }]) => {
      const rest = count > shownMax ? `, and ${count - shownMax} more (--json names them)` : "";
      const number = `${count} ${count === 1 ? what : plurals[what]}`;
      return `${visible(this.forDestination(reason))}, ${number}: ${[...names].slice(0, shownMax).join(", ")}${rest}`;
    });
  }

  get troubles(): readonly { reason: string; count: number; keys: readonly string[] }[] {
    return [...this.#problems].map(([reason, { count, names }]) => ({
      reason: this.forDestination(reason),
      count,
      keys: [...names],
    }));
  }
}
