import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { MergePlan, MergeProgress } from "../peers/actions/operations.ts";
import { MergeAttempt } from "./merge-attempt.ts";
import type { ShardParts, ShardTask } from "./parts.ts";

/**
 * The source's side of a merge. Only the leader that has begun an attempt knows which keys it has sent, so any
 * other leader cancels it.
 */
export class MergeSource implements ShardTask {
  readonly #parts: ShardParts;
  #attempt: MergeAttempt | undefined;
  #isCanceling = false;
  /** When this member last saw the slots unfrozen, in monotonic ms. */
  #unfrozenMs = 0;
  /** Why this member has canceled a merge. */
  #failure = { ticket: 0, reason: "", isRefused: false };

  constructor(parts: ShardParts) {
    this.#parts = parts;
    const { requests } = parts;
    requests.onLeaderAction("merge", (plan) => {
      const isNew = plan.ticket > parts.own.state.ownership.lastTicket;
      if (isNew && this.#attempt === undefined) void this.#run(plan);
      return this.#progressOf(plan.ticket);
    });
    requests.onAction("cancel-merge", async ({ ticket }) => {
      await this.#cancel(ticket, "it was canceled on request", true);
      return this.#progressOf(ticket);
    });
    requests.onLeaderAction("merge-outcome", ({ ticket }) => ({
      isReleased: this.#isReleased(ticket),
    }));
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { exporting } = own.state.ownership;
    if (own.state.phase !== "frozen") this.#unfrozenMs = server.coarseMs;
    if (exporting === undefined || own.state.phase === "merged" || !own.leads || !own.isCurrent) return;
    const isOwn = exporting.ticket === this.#attempt?.plan.ticket;
    if (this.#isCanceling || (isOwn && server.coarseMs - this.#unfrozenMs <= limits.splitFrozenMsMax)) return;
    const reason = isOwn
      ? `shard ${exporting.into} did not store the last changes in time`
      : `shard ${own.number} has elected another leader`;
    this.#isCanceling = true;
    const finish = (): void => {
      this.#isCanceling = false;
    };
    this.#cancel(exporting.ticket, reason, false).then(finish, finish);
  }

  close(): void {
    this.#attempt?.stop();
  }

  async #run(plan: MergePlan): Promise<void> {
    const { ticket } = plan;
    this.#attempt = new MergeAttempt(this.#parts, plan);
    try {
      await this.#attempt.run();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // `tick` repeats a cancellation that fails.
      await this.#cancel(ticket, error.message, error.code === "ERR").catch(() => {});
    }
    this.#attempt = undefined;
    await this.#sendOutcome(plan);
  }

  /** Tells the target how a merge has ended, if it has. Resolves with whether the target serves the slots. */
  async #sendOutcome({ ticket, into }: MergePlan): Promise<boolean> {
    const { own, directory } = this.#parts;
    const isReleased = this.#isReleased(ticket);
    if (isReleased === undefined) return false;
    const reply = await directory.ask(into, "end-import", { ticket, isReleased }).catch(() => undefined);
    return own.number in Object(reply?.merged);
  }

  async #progressOf(ticket: number): Promise<MergeProgress> {
    const isReleased = this.#isReleased(ticket);
    const { split, exporting } = this.#parts.own.state.ownership;
    if (isReleased) return { phase: (await this.#sendOutcome(exporting!)) ? "released" : "switching" };
    if (isReleased === false) {
      const known = this.#failure.ticket === ticket ? this.#failure : undefined;
      const { reason = "an earlier leader canceled it", isRefused = false } = known ?? {};
      return { phase: "canceled", reason, isRefused };
    }
    if (split?.ticket === ticket) return { phase: "switching" };
    return { phase: "copying", percent: this.#attempt?.plan.ticket === ticket ? this.#attempt.percent : 0 };
  }

  async #cancel(ticket: number, reason: string, isRefused: boolean): Promise<void> {
    const { own, server } = this.#parts;
    if (this.#isReleased(ticket) !== undefined) return;
    if (this.#failure.ticket !== ticket) this.#failure = { ticket, reason, isRefused };
    if (await own.change("CANCEL", ticket))
      server.parts.logger.info(`merge ${ticket} was canceled: ${this.#failure.reason}`);
  }

  /** Returns whether a merge has released the slots or was canceled; undefined if it has not ended. */
  #isReleased(ticket: number): boolean | undefined {
    const { ownership, phase } = this.#parts.own.state;
    if (!(ticket > 0)) throw new KvorumError("ERR", "the number of a merge must be positive");
    if (ownership.exporting?.ticket === ticket) return phase === "merged" ? true : undefined;
    return ticket > ownership.lastTicket ? undefined : false;
  }
}
