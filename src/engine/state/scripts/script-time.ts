import { limits } from "../../../base/limits.ts";
import { stepsPerCompiledByte } from "../../costs.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/**
 * Scripts that were stopped, by name: the cluster time until which each gets little time, and for how long that is. The oldest
 * comes first.
 */
type Stopped = Map<string, readonly [until: number, forMs: number]>;

/**
 * How long scripts may take: `busy-reply-threshold`, and less for a script that was stopped a moment ago. Both are state, since every
 * member has to stop a script at the same place.
 *
 * They stand in one row without a key, as JSON: [limit in ms, [[name, time, span] …]]. The row is absent until one of them is needed.
 */
export class ScriptTime {
  /** Why the last script was stopped, for its client. Each transaction begins with "". */
  reason = "";
  readonly #tables: Tables;
  readonly #rows: Rows;
  #limitMs: number = limits.scriptMs;
  #stopped: Stopped = new Map();
  /** Scripts that were stopped as reads, of which other members know nothing. Not part of the state. */
  readonly #stoppedReads: Stopped = new Map();
  /** The script that the running transaction has stopped. */
  #culprit: string | undefined;
  /** The scripts and libraries that the running transaction has used, and their bytes. */
  readonly #used = new Set<string>();
  #usedBytes = 0;

  constructor(tablesOfEngine: Tables) {
    this.#tables = tablesOfEngine;
    this.#rows = new Rows(tablesOfEngine);
  }

  get limitMs(): number {
    return this.#limitMs;
  }

  /** Steps that all scripts of one transaction may take together. */
  get steps(): number {
    return this.#limitMs * stepsPerMs;
  }

  /** Call this when a transaction begins. */
  begin(): void {
    this.reason = "";
    if (this.#usedBytes === 0) return;
    this.#used.clear();
    this.#usedBytes = 0;
  }

  /**
   * Steps for compiling a script or library that the running transaction uses. They count whether or not this member has it in its cache,
   * once for each transaction, and only for text beyond what any application uses in one transaction.
   */
  stepsToCompile(name: string, bytes: number): number {
    if (this.#used.has(name)) return 0;
    this.#used.add(name);
    this.#usedBytes += bytes + 1;
    return this.#usedBytes > freeCompiledBytes ? stepsPerCompiledByte * bytes : 0;
  }

  /** Sets the limit, and gives it to all scripts. As in Redis, 0 asks for as much as there is. */
  setLimit(ms: number): void {
    this.#limitMs = Math.min(ms || limits.scriptMsMax, limits.scriptMsMax);
    this.#stopped.clear();
    this.#stoppedReads.clear();
    this.#write();
  }

  /** Steps that this script may take now. */
  stepsOf(name: string, now: number, isRead: boolean): number {
    return this.#isStopped(name, now, isRead) ? Math.min(this.steps, stoppedSteps) : this.steps;
  }

  /** Notes that a script with a budget of `steps` was stopped. `memory` names the limit if it was a memory limit. */
  stop(name: string, steps: number, now: number, isRead: boolean, memory?: string): void {
    if (memory !== undefined)
      this.reason = `TOO_LARGE the script allocates more than ${memory}: ${undone}. Split its work`;
    else if (steps === stoppedSteps && this.#isStopped(name, now, isRead)) this.reason = stoppedBefore;
    else this.reason = this.#usualReason;
    // Scripts in front of this one may have used up the time of the transaction.
    if (steps <= Math.max(stoppedSteps, this.steps / 2)) return;
    if (isRead) remember(this.#stoppedReads, name, now);
    else this.#culprit = name;
  }

  get #usualReason(): string {
    const orRaise =
      this.#limitMs < limits.scriptMsMax ? `, or raise that setting up to ${limits.scriptMsMax}` : "";
    return `TOO_LARGE the script takes longer than ${this.#limitMs} ms (busy-reply-threshold): ${undone}. Split its work${orRaise}`;
  }

  /** A transaction was undone since its scripts took too long: remembers the one that was stopped. */
  undone(now: number): void {
    this.reason ||= this.#usualReason;
    if (this.#culprit === undefined) return;
    remember(this.#stopped, this.#culprit, now);
    this.#culprit = undefined;
    this.#write();
  }

  /** Reads the row, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    const isThere = this.#rows.seek(tables.scriptTime, noKey);
    const text = isThere ? this.#rows.readValue(found).copy().toString("latin1") : `[${limits.scriptMs},[]]`;
    const [limitMs, stopped] = JSON.parse(text) as [number, [string, number, number?][]];
    this.#limitMs = limitMs;
    this.#stopped = new Map(
      stopped.map(([name, until, forMs = limits.stoppedScriptForMs]) => [name, [until, forMs]]),
    );
  }

  #isStopped(name: string, now: number, isRead: boolean): boolean {
    return has(this.#stopped, name, now) || (isRead && has(this.#stoppedReads, name, now));
  }

  #write(): void {
    const stopped = [...this.#stopped].map(([name, times]) => [name, ...times]);
    const bytes = Buffer.from(JSON.stringify([this.#limitMs, stopped]), "latin1");
    this.#tables.set(tables.scriptTime, noKey, value.clear().rest(bytes, 0, bytes.length));
  }
}

function has(stopped: Stopped, name: string, now: number): boolean {
  return stopped.size > 0 && (stopped.get(name.slice(0, nameBytes))?.[0] ?? now) > now;
}

/** A script that is stopped again soon after it has got its whole time back gets little time for twice as long. */
function remember(stopped: Stopped, name: string, now: number): void {
  for (const [each, [until, forMs]] of stopped) if (until + forMs <= now) stopped.delete(each);
  const key = name.slice(0, nameBytes);
  const before = stopped.get(key)?.[1] ?? 0;
  stopped.delete(key);
  if (stopped.size >= limits.stoppedScriptsMax) stopped.delete(stopped.keys().next().value!);
  const forMs = Math.min(2 * before || limits.stoppedScriptForMs, limits.stoppedScriptForMsMax);
  stopped.set(key, [now + forMs, forMs]);
}

/** So much of a name is remembered: that of a function may be as long as its library. */
const nameBytes = 128;
const freeCompiledBytes = 1_048_576;
const stepsPerMs = 1_000_000;
const stoppedSteps: number = limits.stoppedScriptMs * stepsPerMs;
const undone = "it was stopped and has changed nothing";
const stoppedBefore = `TOO_LARGE the script takes longer than ${limits.stoppedScriptMs} ms, which is all that it gets for ${limits.stoppedScriptForMs / 1000} to ${limits.stoppedScriptForMsMax / 1000} s after it has passed busy-reply-threshold: ${undone}. Try again later`;

const noKey: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
