import { limits } from "../../../base/limits.ts";
import { stepsPerCompiledByte } from "../../costs.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/**
 * Scripts that were recently stopped for exceeding a limit, keyed by script name, oldest first. Each has a
 * reduced time limit until the cluster time `until`; `forMs` is the length of that penalty period.
 */
type Stopped = Map<string, readonly [until: number, forMs: number]>;

/**
 * The time limit of scripts: `busy-reply-threshold`, or a reduced limit for a script that was recently
 * stopped for exceeding it. Time is counted in steps (deterministic units of CPU cost, about 1 ns each), and
 * the limits are replicated, since every member must stop a script at the same step.
 *
 * The limits are stored in one system table row with an empty key, as JSON:
 * [limit in ms, [[name, until, forMs] …]]. The row is absent until the limit is set or a script is penalized.
 */
export class ScriptTime {
  /** The error reply for the script that was stopped last. Reset to "" when a transaction begins. */
  reason = "";
  readonly #tables: Tables;
  readonly #rows: Rows;
  #limitMs: number = limits.scriptMs;
  #stopped: Stopped = new Map();
  /** Scripts that were stopped while running as reads, which bypass the log. Local to this member. */
  readonly #stoppedReads: Stopped = new Map();
  /**
   * The name of the script that was stopped in the running transaction. Its limit is reduced after the
   * transaction is undone.
   */
  #stoppedScript: string | undefined;
  /** The scripts and libraries that the running transaction has used. `#usedBytes` is their total size. */
  readonly #used = new Set<string>();
  #usedBytes = 0;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  get limitMs(): number {
    return this.#limitMs;
  }

  /** Maximum number of steps (about 1 ns each) for all scripts of one transaction together. */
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
   * Returns the steps to charge for compiling a script or library. Each is charged once per transaction,
   * whether or not this member has it cached, and only after the transaction has used more than
   * `freeCompiledBytes` of source, which normal applications never do.
   */
  stepsToCompile(name: string, bytes: number): number {
    if (this.#used.has(name)) return 0;
    this.#used.add(name);
    this.#usedBytes += bytes + 1;
    return this.#usedBytes > freeCompiledBytes ? stepsPerCompiledByte * bytes : 0;
  }

  /** Sets the limit and lifts all reduced limits. As in Redis, 0 means the maximum. */
  setLimit(ms: number): void {
    this.#limitMs = Math.min(ms || limits.scriptMsMax, limits.scriptMsMax);
    this.#stopped.clear();
    this.#stoppedReads.clear();
    this.#write();
  }

  /** Returns the current step limit of a script, which is reduced if it was recently stopped. */
  stepsOf(name: string, now: number, isRead: boolean): number {
    return this.#isStopped(name, now, isRead) ? Math.min(this.steps, stoppedSteps) : this.steps;
  }

  /**
   * Records that a script with a budget of `steps` was stopped. If it exceeded a memory limit, `memory`
   * describes that limit.
   */
  stop(name: string, steps: number, now: number, isRead: boolean, memory?: string): void {
    if (memory !== undefined)
      this.reason = `TOO_LARGE the script allocates more than ${memory}: ${undone}. Split its work`;
    else if (steps === stoppedSteps && this.#isStopped(name, now, isRead)) this.reason = stoppedBefore;
    else this.reason = this.#defaultReason;
    // Do not penalize a script with a small budget: earlier scripts may have used up the transaction's time.
    if (steps <= Math.max(stoppedSteps, this.steps / 2)) return;
    if (isRead) penalize(this.#stoppedReads, name, now);
    else this.#stoppedScript = name;
  }

  get #defaultReason(): string {
    const orRaise =
      this.#limitMs < limits.scriptMsMax ? `, or raise that setting up to ${limits.scriptMsMax}` : "";
    return `TOO_LARGE the script takes longer than ${this.#limitMs} ms (busy-reply-threshold): ${undone}. Split its work${orRaise}`;
  }

  /** Called after a transaction was undone for taking too long. Reduces the limit of the stopped script. */
  undone(now: number): void {
    this.reason ||= this.#defaultReason;
    if (this.#stoppedScript === undefined) return;
    penalize(this.#stopped, this.#stoppedScript, now);
    this.#stoppedScript = undefined;
    this.#write();
  }

  /** Reloads the limits from the system table, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    const exists = this.#rows.seek(tables.scriptTime, noKey);
    const text = exists ? this.#rows.readValue(found).copy().toString("latin1") : `[${limits.scriptMs},[]]`;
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

/**
 * Starts a penalty period, in which a script has the reduced limit. The period doubles if the script is
 * stopped again during or soon after its previous one.
 */
function penalize(stopped: Stopped, name: string, now: number): void {
  for (const [each, [until, forMs]] of stopped) if (until + forMs <= now) stopped.delete(each);
  const key = name.slice(0, nameBytes);
  const before = stopped.get(key)?.[1] ?? 0;
  stopped.delete(key);
  if (stopped.size >= limits.stoppedScriptsMax) stopped.delete(stopped.keys().next().value!);
  const forMs = Math.min(2 * before || limits.stoppedScriptForMs, limits.stoppedScriptForMsMax);
  stopped.set(key, [now + forMs, forMs]);
}

/** Maximum stored length of a script name. A function's name could otherwise be as long as its library. */
const nameBytes = 128;
const freeCompiledBytes = 1_048_576;
const stepsPerMs = 1_000_000;
const stoppedSteps: number = limits.stoppedScriptMs * stepsPerMs;
const undone = "it was stopped and has changed nothing";
const stoppedBefore = `TOO_LARGE the script takes longer than ${limits.stoppedScriptMs} ms, which is all that it gets for ${limits.stoppedScriptForMs / 1000} to ${limits.stoppedScriptForMsMax / 1000} s after it has passed busy-reply-threshold: ${undone}. Try again later`;

const noKey: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
