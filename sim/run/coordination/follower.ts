import { type KeyEntry, readKeys } from "../../../src/client/coordination/keys.ts";
import { KeyWatch } from "../../../src/client/coordination/watch.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import type { ChangeLog } from "../../checkers/coordination/change-log.ts";
import type { WatchChecker } from "../../checkers/coordination/watches.ts";
import { Program, type ProgramParts } from "../programs/program.ts";

interface Delivered {
  readonly revision: number;
  readonly text: string;
}

/**
 * Reads the keys with a prefix and then follows their changes with the client's watch, which resumes on other
 * members automatically.
 */
export class Follower extends Program {
  readonly #watches: WatchChecker;
  readonly #prefix: string;
  /** The next revision that the watch must deliver. */
  #next = 0;
  /** The changes delivered for the latest revision, of which more may follow. */
  #delivered: Delivered[] = [];

  constructor(parts: ProgramParts, watches: WatchChecker) {
    super(parts);
    this.#watches = watches;
    this.#prefix = this.random.pick(["", "owned/", "turns/", "a"]);
  }

  /** Ends the watch as soon as it has delivered all changes. */
  override leave(): void {
    this.isLeaving = true;
    this.process.resume();
    const { log } = this.#watches;
    if (this.#expected(log, log.last).length === this.#delivered.length) this.end.abort();
    else this.process.after(lookMs, () => this.leave());
  }

  protected async work(): Promise<void> {
    const reading = await readKeys<Buffer>(this.client, this.#prefix, { as: "bytes" });
    this.#watches.read(this.name, this.#isWanted, reading.revision, valuesOf(reading.entries));
    this.#next = reading.revision + 1;
    this.#delivered = [];
    const options = { since: reading.revision, signal: this.end.signal, as: "bytes" } as const;
    try {
      for await (const { key, type, value, previous, revision } of new KeyWatch<Buffer>(
        this.client,
        this.#prefix,
        options,
      )) {
        if (revision !== this.#delivered[0]?.revision) this.#judge();
        this.#delivered.push({ revision, text: textOf(key, type === "set" ? value : null, previous) });
      }
    } catch (error) {
      const isForgotten = error instanceof KvClientError && error.code === "COMPACTED";
      const from = Math.max(this.#next, (this.#delivered[0]?.revision ?? 0) + 1);
      const [awaited] = this.#watches.log.between(from, this.#watches.log.last, this.#isWanted);
      const lacksValue = awaited !== undefined && this.#watches.lacksValue(awaited.revision, this.#isWanted);
      if (isForgotten && !this.#watches.mayForget(from) && !lacksValue)
        this.#watches.add(`${this.name} was notified that revision ${from} is compacted`);
      throw error;
    } finally {
      this.#judge();
    }
  }

  readonly #isWanted = (key: string): boolean => key.startsWith(this.#prefix);

  #expected(log: ChangeLog, upTo: number): string[] {
    return log
      .between(this.#next, upTo, this.#isWanted)
      .map(({ key, state, previous }) => textOf(key, state?.value, previous?.value));
  }

  /** Checks the changes of a revision once all of them have been delivered. */
  #judge(): void {
    const { name } = this;
    const delivered = this.#delivered.splice(0);
    if (delivered.length === 0) return;
    const { revision } = delivered[0]!;
    const expected = this.#expected(this.#watches.log, revision).sort();
    const found = delivered.map(({ text }) => text).sort();
    if (revision < this.#next)
      this.#watches.add(
        `${name} has all changes before revision ${this.#next}, but received ${revision} again`,
      );
    else if (expected.join("\n") !== found.join("\n"))
      this.#watches.add(
        `${name} received ${found.join(", ")} as changes of revisions ${this.#next} to ${revision}, which were ${expected.join(", ")}`,
      );
    this.#next = Math.max(this.#next, revision + 1);
  }
}

const lookMs = 100;

type Value = Buffer | null | undefined;

function textOf(key: string, value: Value, previous: Value): string {
  return `${key}: ${previous?.toString("latin1")} → ${value?.toString("latin1")}`;
}

function valuesOf(entries: readonly KeyEntry<Buffer>[]): Map<string, string> {
  return new Map(entries.map(({ key, value }) => [key, value.toString("latin1")]));
}
