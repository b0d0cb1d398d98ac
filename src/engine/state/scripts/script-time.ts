import { limits } from "../../../base/limits.ts";
import { stepsPerMs } from "../../costs.ts";
import { Span } from "../../storage/trees/item.ts";
import type { EngineRules } from "../../version.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import {
  legacyLimitMs,
  legacyLimitMsMax,
  Penalties,
  type Penalty,
  penaltyLimitMs,
} from "./legacy-script-time.ts";

/** Consecutive aborts: how many there were, and the cluster time until which they reduce the time limit. */
interface Burst {
  readonly aborts: number;
  readonly until: number;
}

const noBurst: Burst = { aborts: 0, until: 0 };

/**
 * The JSON value of the system table row. It is an array under engine version 7 (the version of the rules for
 * applying log entries).
 */
type Row = { readonly limitMs?: number; readonly burst: Burst } | [limitMs: number, penalties: Penalty[]];

/**
 * The time limit of scripts and transactions, `busy-reply-threshold`. Time is counted in steps (deterministic
 * units of CPU cost, about 1 ns each), and the limit is replicated, since every member must abort at the same
 * step. It is stored as JSON in one system table row, which is absent until something differs from the default.
 *
 * Nodes throttle a client once its script was aborted, but by then the log may hold many more of its calls.
 * Each abort therefore reduces the limit for the entries that were appended at about the same time.
 */
export class ScriptTime {
  /**
   * The earlier cluster time by which the current log entry belongs to a burst, or Infinity. A batch that is proposed
   * again after an interruption has a new timestamp, which must not restore the full limit.
   */
  burstTime: number = Number.POSITIVE_INFINITY;
  readonly #tables: Tables;
  readonly #rows: Rows;
  readonly #state: { readonly rules: EngineRules };
  /** The limit that an operator has set; undefined for the default. */
  #configuredMs: number | undefined;
  #burst = noBurst;
  #legacyMs = legacyLimitMs;
  #penalties = new Penalties();
  /**
   * Like `#burst` and `#penalties`, for read-only scripts. Those bypass the log, so this is not replicated.
   */
  #readBurst = noBurst;
  #readPenalties = new Penalties();

  constructor(store: Tables, state: { readonly rules: EngineRules }) {
    this.#tables = store;
    this.#rows = new Rows(store);
    this.#state = state;
  }

  /** Whether the limits of engine version 7 apply. */
  get isLegacy(): boolean {
    return !this.#state.rules.sharedTimeLimit;
  }

  get limitMs(): number {
    return this.isLegacy ? this.#legacyMs : (this.#configuredMs ?? limits.transactionWorkMax / stepsPerMs);
  }

  /** The highest limit that can be set. */
  get limitMsMax(): number {
    return this.isLegacy ? legacyLimitMsMax : limits.scriptMsMax;
  }

  /** Sets the limit and ends all reductions. 0, which disables the threshold in Redis, means the maximum. */
  setLimit(ms: number): void {
    const limitMs = Math.min(ms || this.limitMsMax, this.limitMsMax);
    if (this.isLegacy) this.#load([limitMs, []]);
    else this.#load({ limitMs, burst: noBurst });
    this.#readBurst = noBurst;
    this.#readPenalties = new Penalties();
    this.#write();
  }

  /** Returns the limit at a cluster time: `limitMs`, divided by 4 for each abort in the current burst. */
  limitMsAt(now: number, isRead: boolean): number {
    if (!this.isReduced(now, isRead)) return this.limitMs;
    const { aborts } = isRead ? this.#readBurst : this.#burst;
    return Math.max(Math.floor(this.limitMs / 2 ** Math.min(2 * aborts, 30)), limits.reducedScriptMsMin);
  }

  isReduced(now: number, isRead: boolean): boolean {
    return isRead ? now < this.#readBurst.until : Math.min(now, this.burstTime) < this.#burst.until;
  }

  /** Whether a script has a reduced limit under engine version 7. */
  isPenalized(name: string, now: number, isRead: boolean): boolean {
    return (
      this.isLegacy && (this.#penalties.has(name, now) || (isRead && this.#readPenalties.has(name, now)))
    );
  }

  /** Records an abort, after its changes were rolled back. */
  recordAbort(now: number, isRead: boolean): void {
    const { aborts, until } = isRead ? this.#readBurst : this.#burst;
    // Later aborts do not extend a burst, or calls that only exceed the reduced limit would keep it going.
    const burst = this.isReduced(now, isRead)
      ? { aborts: aborts + 1, until }
      : { aborts: 1, until: now + this.limitMs / 10 };
    if (isRead) this.#readBurst = burst;
    else {
      this.#burst = burst;
      this.#write();
    }
  }

  /** Records an abort under engine version 7, of a script that had a budget of `steps`. */
  penalize(name: string, steps: number, now: number, isRead: boolean): void {
    // A script with a small budget is not to blame: earlier scripts may have used up the transaction's time.
    if (steps <= Math.max(penaltyLimitMs, this.#legacyMs / 2) * stepsPerMs) return;
    (isRead ? this.#readPenalties : this.#penalties).add(name, now);
    if (!isRead) this.#write();
  }

  /** Reloads the limits from the system table, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    const exists = this.#rows.seek(tables.scriptTime, noKey);
    this.#load(
      exists ? JSON.parse(this.#rows.readValue(found).copy().toString("latin1")) : [legacyLimitMs, []],
    );
  }

  #load(row: Row): void {
    if (!Array.isArray(row)) {
      this.#configuredMs = row.limitMs;
      this.#burst = row.burst;
      return;
    }
    const [limitMs, penalties] = row;
    this.#legacyMs = limitMs;
    this.#penalties = new Penalties(penalties);
    // A limit that was lowered survives an upgrade. The old default and anything above it become the new default.
    this.#configuredMs = limitMs < legacyLimitMs ? limitMs : undefined;
    this.#burst = noBurst;
  }

  #write(): void {
    const row = this.isLegacy
      ? [this.#legacyMs, this.#penalties]
      : { limitMs: this.#configuredMs, burst: this.#burst };
    const bytes = Buffer.from(JSON.stringify(row), "latin1");
    this.#tables.set(tables.scriptTime, noKey, value.clear().rest(bytes, 0, bytes.length));
  }
}

const noKey: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
