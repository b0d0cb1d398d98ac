import { limits } from "../../base/limits.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import { isCostly, isCostlyInTransaction } from "../../engine/executor/work.ts";
import { signatureOf } from "../../engine/state/scripts/script-growth.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";

/** The potentially slow writes of one batch. */
export class BatchWork {
  /** The number of writes with each signature, and in total. */
  readonly counts: Map<number, number> = new Map();
  total = 0;
  estimatedMs = 0;
  /** The time that applying the batch has taken so far. */
  spentMs = 0;
}

/**
 * Limits the estimated execution time of the writes that this member has accepted but not applied. No snapshot
 * can cover such writes, so a restart executes all of them, and a short pipeline of scripts can take hours.
 *
 * Similar writes share a signature and an estimate, which the last batch with such writes determines. As in TCP
 * slow start, the limit grows only as larger batches prove to be fast.
 */
export class PendingWork {
  readonly #batches = new Set<BatchWork>();
  readonly #msBySignature = new Map<number, number>();
  /** The estimate for the first write with a new signature. Some clients never send a script twice. */
  #unknownMs: number = limits.pendingWorkMsMax;
  #pendingMs = 0;
  #isInterrupted = false;

  get batchCount(): number {
    return this.#batches.size;
  }

  /** Whether a write may be accepted now. Always true if no work is pending. */
  admits(signature: number): boolean {
    if (this.#isInterrupted || this.#pendingMs >= limits.pendingWorkMsMax) return false;
    if (this.#msBySignature.has(signature)) return true;
    for (const { counts } of this.#batches) if (counts.has(signature)) return false;
    return true;
  }

  add(work: BatchWork, signature: number): void {
    const ms = this.#msBySignature.get(signature) ?? this.#unknownMs;
    if (work.total++ === 0) this.#batches.add(work);
    work.counts.set(signature, (work.counts.get(signature) ?? 0) + 1);
    work.estimatedMs += ms;
    this.#pendingMs += ms;
  }

  /** Records execution time. A batch that proves its estimate wrong stops admission until it has corrected it. */
  spend(work: BatchWork, ms: number): void {
    work.spentMs += ms;
    if (work.spentMs < work.estimatedMs + toleranceMs) return;
    work.estimatedMs += limits.pendingWorkMsMax;
    this.#pendingMs += limits.pendingWorkMsMax;
  }

  /** Stops admission until no work is pending. New calls would inherit a reduced time limit, and could prolong it forever. */
  interrupted(): void {
    this.#isInterrupted = this.#batches.size > 0;
  }

  /** Removes a batch that has left the queue. Updates the estimates if its writes were executed. */
  remove(work: BatchWork, isExecuted: boolean): void {
    this.#batches.delete(work);
    this.#isInterrupted &&= this.#batches.size > 0;
    this.#pendingMs -= work.estimatedMs;
    if (!isExecuted) return;
    const estimates = this.#msBySignature;
    if (estimates.size > limits.signaturesMax) estimates.clear();
    const slowStartMs = limits.pendingWorkMsMax / (growthPerBatch * work.total);
    // Writes are not timed individually, so each signature is assumed to have taken the whole time.
    const estimate = (count: number, beforeMs: number = slowStartMs): number =>
      Math.max(work.spentMs / count, Math.min(beforeMs, slowStartMs));
    const known = estimates.size;
    for (const [signature, count] of work.counts)
      estimates.set(signature, estimate(count, estimates.get(signature)));
    if (estimates.size > known) this.#unknownMs = estimate(estimates.size - known, this.#unknownMs);
  }
}

/** Returns a hash that similar writes share, or undefined if the write contains no potentially slow command. */
export function workSignatureOf(command: Command, args: Arguments): number | undefined {
  // Only transactions need `forEachNested`, which allocates.
  if (command.inner.route !== "transaction") return signatureOfOne(command, args);
  let signature: number | undefined;
  forEachNested(command, args, (queued, queuedArgs) => {
    const part =
      signatureOfOne(queued, queuedArgs) ?? (isCostlyInTransaction[queued.id] ? queued.id : undefined);
    if (part !== undefined) signature = ((signature ?? 0) + part) | 0;
  });
  return signature;
}

function signatureOfOne({ inner, innerAt }: Command, args: Arguments): number | undefined {
  if (inner.script !== undefined) return signatureOf(undefined, inner, args, innerAt);
  return isCostly[inner.id] ? inner.id : undefined;
}

/** Longer than an ordinary garbage collection. */
const toleranceMs = 50;
/** Lets a fast script reach a thousand calls per batch after five commits. */
const growthPerBatch = 4;
