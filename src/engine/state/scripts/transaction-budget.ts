import { limits } from "../../../base/limits.ts";
import { noteAllocation } from "../../../base/memory/allocations.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerCompiledByte, stepsPerGeneratedByte, stepsPerMs } from "../../costs.ts";
import { limitsOf, orMoreMemory, type ReplicatedLimits } from "../../replicated-limits.ts";
import { pageBytes } from "../../storage/memory/pages.ts";
import { isOverLimit } from "./growth-limit.ts";
import { penaltyError, penaltyLimitMs } from "./legacy-script-time.ts";
import type { ScriptTime } from "./script-time.ts";

/**
 * Total size of the scripts that one transaction may compile without being charged. Typical applications stay
 * below it.
 */
const freeCompiledBytes = 1_048_576;

/** The fixed cost of compiling a script, as a number of source bytes. */
const bytesPerCompilation = 1_000;
/** Number and relative size of the scripts that are sure to fit into a member's cache together (scripts/programs.ts). */
const cachedScriptsMax = 1_000;
const cachedShare = 6 / 64;

/** Estimated memory of one of `limits.transactionChangesMax`, excluding its key or message. */
const bytesPerChange = 160;

const undone = "it was stopped and has changed nothing";

/**
 * What the running transaction or read-only script may still use, and why it was aborted. Work is counted in
 * steps (deterministic units of CPU cost, see costs.ts), so every member aborts at the same point.
 */
export class TransactionBudget {
  /** The error reply if the budget was exceeded, otherwise "". */
  error = "";
  /** What is left of `limits.heldBytesMax`, in bytes. */
  bytesLeft = 0;
  #changesLeft = 0;
  readonly #state: { readonly limits: ReplicatedLimits };
  readonly #time: ScriptTime;
  #now = 0;
  #isRead = false;
  #limitMs = 0;
  /**
   * Steps left for all commands. Under engine version 7 (the version of the rules for applying log entries),
   * scripts do not count towards it.
   */
  #stepsLeft = 0;
  /**
   * What is left of `limits.transactionWorkMin`. The `extraSteps` of `spend` do not count towards it, so a
   * transaction that release 0.1.0 accepts still succeeds, however low the time limit is.
   */
  #minStepsLeft = 0;
  #scriptStepsLeft = 0;
  #writeStepsLeft = 0;
  /** The steps that the writes of all further scripts of this log entry may take. See `limitScriptPages`. */
  pageStepsLeft: number = Number.POSITIVE_INFINITY;
  /** The name and the budget of an aborted script, until `recordAbort` penalizes it under engine version 7. */
  #aborted: readonly [name: string, steps: number] | undefined;
  /**
   * The scripts and libraries that the transaction has used recently, and their size. The first is kept apart,
   * because most transactions have only one, and clearing a Set allocates memory.
   */
  #firstCompiled: string | undefined;
  readonly #compiled = new Set<string>();
  #cachedBytes = 0;
  /** Total size of the scripts and libraries that the transaction may have had to compile. */
  #compiledBytes = 0;

  constructor(time: ScriptTime, state: { readonly limits: ReplicatedLimits }) {
    this.#state = state;
    this.#time = time;
  }

  /**
   * Resets the budget. Unless `isBounded`, commands other than scripts may take any time. A dry run (a trial
   * execution that is rolled back) passes its own `limitMs`.
   */
  begin(now: number, isRead: boolean, isBounded: boolean = true, limitMs?: number): void {
    const time = this.#time;
    this.error = "";
    this.#now = now;
    this.#isRead = isRead;
    this.#aborted = undefined;
    this.#limitMs = limitMs ?? time.limitMsAt(now, isRead);
    this.#scriptStepsLeft = this.#limitMs * stepsPerMs;
    this.#minStepsLeft = this.#stepsMin();
    this.#stepsLeft = isBounded ? this.#transactionSteps() : Number.POSITIVE_INFINITY;
    this.#writeStepsLeft = time.isLegacy ? Number.POSITIVE_INFINITY : limits.transactionWriteWorkMax;
    const { heldBytesMax, transactionChangesMax } = this.#state.limits;
    this.bytesLeft = heldBytesMax;
    this.#changesLeft = transactionChangesMax;
    if (this.#compiledBytes === 0) return;
    this.#forgetCompiled();
    this.#compiledBytes = 0;
  }

  /** Limits the pages that scripts may allocate until the next log entry. A step allocates at most two bytes. */
  limitScriptPages(pages: number): void {
    this.pageStepsLeft = (pages * pageBytes) / 2;
  }

  /** Charges a script's write to the limit of `limitScriptPages`. Returns false if that is exceeded. */
  chargePages(steps: number): boolean {
    this.pageStepsLeft -= steps;
    if (this.pageStepsLeft >= 0) return true;
    this.error ||= `OOM a database is too close to its maximum size for the writes of this script: ${undone}. Split its work, or delete keys`;
    return false;
  }

  /** Returns the steps that the next command may use. */
  stepsLeft(isScript: boolean): number {
    if (!isScript) return this.#stepsLeft;
    return this.#time.isLegacy ? this.#scriptStepsLeft : Math.min(this.#scriptStepsLeft, this.#stepsLeft);
  }

  /**
   * Returns the steps that a script may use: `left`, the budget of its command, or less during a penalty
   * period (legacy-script-time.ts).
   */
  stepsOfScript(name: string, left: number): number {
    const isPenalized = this.#time.isPenalized(name, this.#now, this.#isRead);
    return isPenalized ? Math.min(left, penaltyLimitMs * stepsPerMs) : left;
  }

  /**
   * Charges for an executed command. `extraSteps` is its `Execution.extraWork`. Returns false if the budget is
   * exceeded.
   */
  spend(steps: number, extraSteps: number, isScript: boolean): boolean {
    if (isScript) this.#scriptStepsLeft -= steps;
    if (!isScript || !this.#time.isLegacy) {
      this.#minStepsLeft -= steps;
      this.#stepsLeft = Math.max(this.#stepsLeft - steps - extraSteps, this.#minStepsLeft);
    }
    if (!(this.#scriptStepsLeft >= 0)) this.error ||= this.#timeError("script", this.#limitMs);
    else if (!(this.#stepsLeft >= 0))
      this.error ||= this.#time.isLegacy
        ? legacyTransactionError
        : this.#timeError("transaction", this.#transactionSteps() / stepsPerMs);
    return this.error === "";
  }

  /**
   * Charges for a write or a published message, whose memory is held until the transaction ends. Returns false
   * if the transaction holds too much.
   */
  charge(steps: number): boolean {
    this.#writeStepsLeft -= steps;
    if (this.#writeStepsLeft >= 0) return true;
    this.error ||= `TOO_LARGE the script or transaction writes or publishes more than can be held for a rollback (about 3 million changes or 2 GB): ${undone}. Split its work`;
    return false;
  }

  /** Whether a member has a memory limit. Otherwise `chargeMemory` need not be called. */
  get limitsMemory(): boolean {
    return this.#changesLeft < Number.POSITIVE_INFINITY;
  }

  /** Like `charge`, for the memory budget: `bytes` of data, and `changes` keys or messages to notify clients of. */
  chargeMemory(bytes: number, changes: number): boolean {
    const total = bytes + changes * bytesPerChange;
    noteAllocation(total);
    this.bytesLeft -= total;
    this.#changesLeft -= changes;
    if (this.bytesLeft >= 0 && this.#changesLeft >= 0) return true;
    this.abortForMemory();
    return false;
  }

  /** Records that the writes of the transaction leave too little memory. */
  abortForMemory(): void {
    this.error ||= `TOO_LARGE the script or transaction writes or publishes more than the smallest member can hold for a rollback: ${undone}. Split its work, or give the members more memory`;
  }

  /**
   * Returns the steps to charge for compiling a script or library. Whether or not this member has it cached,
   * each is charged once per transaction, and again if other scripts may have evicted it from the cache.
   */
  stepsToCompile(name: string, bytes: number, codeLength: number): number {
    if (this.#firstCompiled !== undefined && (name === this.#firstCompiled || this.#compiled.has(name)))
      return 0;
    const cachedBytesMax = this.#state.limits.compiledBytesMax * cachedShare;
    if (this.#compiled.size + 1 === cachedScriptsMax || this.#cachedBytes + bytes > cachedBytesMax)
      this.#forgetCompiled();
    if (this.#firstCompiled === undefined) this.#firstCompiled = name;
    else this.#compiled.add(name);
    this.#cachedBytes += bytes;
    const charged = bytes + bytesPerCompilation;
    this.#compiledBytes += charged;
    if (this.#compiledBytes <= freeCompiledBytes) return 0;
    return stepsPerCompiledByte * charged + stepsPerGeneratedByte * codeLength;
  }

  #forgetCompiled(): void {
    this.#firstCompiled = undefined;
    if (this.#compiled.size > 0) this.#compiled.clear();
    this.#cachedBytes = 0;
  }

  /** Records that a script with a budget of `steps` was aborted. `memory` describes an exceeded memory limit. */
  abortScript(name: string, steps: number, memory?: string): void {
    if (this.#time.isLegacy) this.#aborted = [name, steps];
    if (memory !== undefined)
      this.error ||= `TOO_LARGE the script uses more than ${memory}: ${undone}. Split its work${orMoreMemory(this.#state.limits, "scriptMemoryBytesMax")}`;
    else if (steps === penaltyLimitMs * stepsPerMs && this.#time.isPenalized(name, this.#now, this.#isRead))
      this.error = penaltyError;
    else this.error ||= this.#timeError("script", this.#limitMs);
  }

  /**
   * Reduces the time limit of later calls, and notifies the client's reply writer so that its node can
   * throttle it. Call this after an aborted transaction was rolled back. Both are skipped if the configured
   * limit is so low that no client can block the cluster for long. Returns the steps to charge to the log entry.
   */
  recordAbort(out: ReplyWriter): number {
    const aborted = this.#aborted;
    this.#aborted = undefined;
    // A full store is not the script's fault, and its client must learn of it without delay.
    if (isOverLimit(this.error)) return 0;
    const time = this.#time;
    if (time.isLegacy) {
      if (aborted !== undefined) time.penalize(...aborted, this.#now, this.#isRead);
    } else if (time.limitMs * stepsPerMs > limits.transactionWorkMin) {
      time.recordAbort(this.#now, this.#isRead);
      out.observer?.onBudgetExceeded();
    }
    return this.#limitMs * stepsPerMs;
  }

  /** The steps of a whole transaction. */
  #transactionSteps(): number {
    if (this.#time.isLegacy) return legacyTransactionSteps;
    return Math.max(this.#limitMs * stepsPerMs, this.#stepsMin());
  }

  /** The steps that a transaction gets even if a low limit is set for scripts. 0 while the limit is reduced. */
  #stepsMin(): number {
    return this.#time.isLegacy || this.#limitMs < this.#time.limitMs ? 0 : limits.transactionWorkMin;
  }

  #timeError(subject: "script" | "transaction", ms: number): string {
    const { limitMs, limitMsMax } = this.#time;
    const exceeded = `TOO_LARGE the ${subject} takes longer than ${ms} ms`;
    if (ms < limitMs)
      return `${exceeded}, the reduced limit directly after other calls have exceeded busy-reply-threshold: ${undone}. Try again`;
    const orRaise = limitMs < limitMsMax ? `, or raise that setting up to ${limitMsMax}` : "";
    return `${exceeded} (busy-reply-threshold): ${undone}. Split its work${orRaise}`;
  }
}

const legacyTransactionSteps: number = limitsOf(1).transactionWorkMax;

/** The error of a transaction that exceeds the work limit of engine versions before 8. */
const legacyTransactionError: string = `TOO_LARGE it takes longer than ${legacyTransactionSteps / stepsPerMs} ms: split it`;
