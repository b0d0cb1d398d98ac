import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { Freeze } from "../engine/state/shard/ownership.ts";
import type { ClientVerification } from "../peers/actions/members.ts";
import type { SplitPlan, SplitProgress } from "../peers/actions/operations.ts";
import { encodeMemberMetadata } from "../peers/member-metadata.ts";
import { sleep } from "../platform/clock.ts";
import { withTimeout } from "../platform/retry.ts";
import { catchUp } from "../replica/caller.ts";
import { clientVerificationOf, lostVerification } from "../server/access/port-access.ts";
import { isForcible } from "./checks/split.ts";
import type { OwnShard } from "./own-shard.ts";
import type { ShardParts } from "./parts.ts";

type Learner = OwnShard["splitLearners"][number];

/** A learner is caught up if it applies everything that was committed within this time. */
const caughtUpMs = 500;
/** The time before FREEZE in which members open links for the clients of the moving slots. */
const linkingMs = 150;
/** Nodes get ready one after another at this interval, because sampling the keys blocks each for several ms. */
const staggerMs = 50;
/** How long FREEZE waits for a member that is unreachable or lagging. */
const readyMsMax = 2_000;
/** How long a slow learner gets to apply the freeze after the new shard has formed without it. */
const learnerGraceMs = 300;

/**
 * The parent's side of a split. Its leader freezes the slots once the learners have caught up, releases them
 * when the new shard asks, and cancels the split if that takes too long. All decisions are log entries, so any
 * leader can continue.
 */
export class SplitParent {
  readonly #parts: ShardParts;
  #isAdvancing = false;
  #isCleaning = false;
  /** The result of the last check of the learners. `silent` lists those that did not answer. */
  #copied = { ticket: 0, percent: 0, silent: [] as readonly string[] };
  /** Why this member has canceled a split. */
  #failure = { ticket: 0, reason: "", isRefused: false };
  /** The phase of the last split that this member has seen, and since when, in monotonic ms. */
  #seen = { phase: "", sinceMs: 0 };

  constructor(parts: ShardParts) {
    this.#parts = parts;
    const { requests, own, server } = parts;
    requests.onLeaderAction("split", (plan) => this.#split(plan));
    requests.onAction("check-split", async () => {
      await own.call("KVORUM", "SPLITTABLE");
      return {};
    });
    requests.onAction("cancel-split", async ({ ticket }) => {
      await this.#cancel(ticket, "it was canceled on request", true);
      return this.#outcomeOf(ticket)!;
    });
    requests.onAction("release", async ({ ticket }) => ({
      isReleased: await own.change("RELEASE", ticket),
    }));
    requests.onAction("get-ready", () => this.#getReady().then(() => ({})));
    requests.onAction("catch-up", async () => {
      const isLoading = !server.replica.availability.receivesChanges;
      const isCaughtUp =
        !isLoading && (await withTimeout(server.clock, caughtUpMs, catchUp(server.replica))) === "";
      return { isCaughtUp, keys: own.info.keys, ...clientVerificationOf(server) };
    });
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { split, lastTicket } = own.state.ownership;
    if (lastTicket === 0) return;
    const nowMs = server.clock.monotonicMs();
    const phase = `${lastTicket} ${split?.ticket} ${own.state.phase}`;
    if (phase !== this.#seen.phase) this.#seen = { phase, sinceMs: nowMs };
    if (!own.leads || !own.isCurrent || this.#isCleaning) return;
    this.#isCleaning = true;
    const finish = (): void => {
      this.#isCleaning = false;
    };
    // The next tick repeats whatever has failed.
    this.#clean(nowMs - this.#seen.sinceMs).then(finish, finish);
  }

  /** Cancels a split that is overdue, and removes the learners of those that have ended. */
  async #clean(phaseMs: number): Promise<void> {
    const { own, server } = this.#parts;
    const { lastTicket, exporting } = own.state.ownership;
    const split = exporting === undefined ? own.state.ownership.split : undefined;
    if (split !== undefined && own.state.phase === "frozen" && phaseMs > limits.splitFrozenMsMax)
      await this.#cancel(split.ticket, "the new shard did not elect a leader in time", false);
    else if (split !== undefined && phaseMs > limits.splitPreparedMsMax)
      await this.#cancel(split.ticket, "the members of the new shard did not keep up", false);
    for (const { id, split: ticket } of own.splitLearners) {
      if (ticket > lastTicket || ticket === split?.ticket) continue;
      const mayFollow = this.#outcomeOf(ticket)?.phase === "released";
      if (!mayFollow || phaseMs > learnerGraceMs)
        await server.replica.administration?.changeMembers({ type: "remove", id });
    }
  }

  #split(plan: SplitPlan): SplitProgress {
    const { own, server } = this.#parts;
    const { ticket, members } = plan;
    const outcome = this.#outcomeOf(ticket);
    if (outcome !== undefined) return outcome;
    const { split } = own.state.ownership;
    if (split?.ticket === ticket && own.state.phase === "frozen") return { phase: "switching" };
    const learners = members.flatMap((id) =>
      own.splitLearners.filter((one) => one.id === id && one.split === ticket),
    );
    const missing = members.filter((id) => !learners.some((learner) => learner.id === id));
    if (missing.length > 0 || learners.length === 0) return { phase: "joining", missing };
    if (!this.#isAdvancing) {
      this.#isAdvancing = true;
      this.#advance(plan, learners)
        .catch((error: KvorumError) =>
          error.code === "ERR" ? this.#cancel(ticket, error.message, true) : undefined,
        )
        .catch((error: Error) => server.parts.logger.debug(`split ${ticket}: ${error.message}`))
        .finally(() => {
          this.#isAdvancing = false;
        });
    }
    if (split?.ticket === ticket) return { phase: "switching" };
    const { percent = 0, silent = [] } = this.#copied.ticket === ticket ? this.#copied : {};
    return silent.length > 0 ? { phase: "joining", missing: silent } : { phase: "copying", percent };
  }

  async #advance({ ticket, shard, first, isForced }: SplitPlan, learners: readonly Learner[]): Promise<void> {
    const { own, server } = this.#parts;
    if (!(await this.#areCaughtUp(ticket, learners))) return;
    const force = isForced ? ["FORCE"] : [];
    if (!(await own.change("PREPARE", ticket, shard, first, ...force))) return;
    await own.call("KVORUM", "SPLITTABLE").catch((error: Error) => {
      if (!isForced || !isForcible(error.message)) throw error;
    });
    await untilReady(this.#parts, [...own.info.members, ...learners]);
    await sleep(server.clock, linkingMs);
    if (!(await this.#areCaughtUp(ticket, learners))) return;
    const { info } = own;
    const members = learners.map(({ id, client, peer, http, clusterClient }) => ({
      id,
      isVoter: true,
      client,
      peer,
      ...(http && { http }),
      ...(clusterClient && { clusterClient }),
    }));
    const freeze: Freeze = {
      founders: learners.map(({ id, split: _, ...about }) => ({ id, about: encodeMemberMetadata(about) })),
      parent: { shard: info.shard, first: info.first, ticket: info.ticket, members: info.members },
      child: { shard, first, ticket, members },
    };
    await own.change("FREEZE", ticket, JSON.stringify(freeze));
  }

  /**
   * Executed by all members and learners between PREPARE and FREEZE. A member finishes the commands that it
   * submitted before PREPARE, because it could not retry them. A learner opens the connection on which it will
   * ask for the slots.
   */
  async #getReady(): Promise<void> {
    const { own, server, requests } = this.#parts;
    const error = await catchUp(server.replica);
    if (error !== "") throw new KvorumError("CLUSTERDOWN", error);
    own.state.sampleKeys();
    if (own.splitLearners.some(({ id }) => id === own.id))
      await requests.ask([own.info.members[0]!.peer], undefined, "ping", {});
    // SWEEP serves as a barrier here: it is harmless at any time, and applied after this member's earlier writes.
    else await own.change("SWEEP");
  }

  async #areCaughtUp(ticket: number, learners: readonly Learner[]): Promise<boolean> {
    const { own, requests } = this.#parts;
    const replies = await Promise.all(
      learners.map(({ peer }) => requests.ask([peer], undefined, "catch-up", {}).catch(() => undefined)),
    );
    await this.#checkVerification(replies.filter((reply) => reply !== undefined));
    const silent = learners.filter((_, at) => replies[at] === undefined).map(({ id }) => id);
    const keys = Math.min(...replies.map((reply) => reply?.keys ?? 0));
    const percent = Math.min(99, Math.floor((100 * keys) / Math.max(1, own.info.keys)));
    this.#copied = { ticket, percent, silent };
    return replies.every((reply) => reply?.isCaughtUp === true);
  }

  /** Refuses the split if a learner would accept clients that CONFIG SET has excluded on a running member. */
  async #checkVerification(learners: readonly ClientVerification[]): Promise<void> {
    const { own, requests, server, network } = this.#parts;
    if (server.parts.tls === undefined && learners.every(({ clientCa }) => clientCa === undefined)) return;
    const others = own.info.members.filter(({ id }) => id !== own.id && network.isUp(id));
    const replies = await Promise.all(
      others.map(({ peer }) => requests.ask([peer], undefined, "catch-up", {})),
    ).catch(({ message }: Error) => {
      // Unlike ERR, this code makes the split try again.
      throw new KvorumError("CLUSTERDOWN", message);
    });
    for (const member of [clientVerificationOf(server), ...replies])
      for (const learner of learners) {
        const loss = lostVerification(member, learner);
        if (loss !== undefined)
          throw new KvorumError(
            "ERR",
            `the new shard ${loss}: add it to the configuration of all machines, and restart them`,
          );
      }
  }

  async #cancel(ticket: number, reason: string, isRefused: boolean): Promise<void> {
    const { own, server } = this.#parts;
    if (this.#outcomeOf(ticket) !== undefined) return;
    this.#failure = { ticket, reason, isRefused };
    if (await own.change("CANCEL", ticket))
      server.parts.logger.info(`split ${ticket} was canceled: ${reason}`);
  }

  /** Returns how a split has ended; undefined if it has not. Both outcomes are final, so any member may report them. */
  #outcomeOf(ticket: number): SplitProgress | undefined {
    const { locations, ownership } = this.#parts.own.state;
    if (!(ticket > 0)) throw new KvorumError("ERR", "the number of a split must be positive");
    if (locations.some((known) => known.ticket === ticket)) return { phase: "released" };
    if (ticket > ownership.lastTicket || ticket === ownership.split?.ticket) return undefined;
    const known = this.#failure.ticket === ticket ? this.#failure : undefined;
    const { reason = "an earlier leader canceled it", isRefused = false } = known ?? {};
    return { phase: "canceled", reason, isRefused };
  }
}

/** Resolves when all nodes have executed the action "get-ready" or failed to, or after `readyMsMax`. */
export async function untilReady(
  { requests, server }: ShardParts,
  nodes: readonly { readonly peer: string }[],
): Promise<void> {
  const replies = nodes.map(async ({ peer }, at) => {
    await sleep(server.clock, at * staggerMs);
    const ask = (): Promise<unknown> => requests.ask([peer], undefined, "get-ready", {});
    // The first attempt may have used a connection from before the node's restart.
    await ask().catch(ask);
  });
  await withTimeout(server.clock, readyMsMax, Promise.allSettled(replies));
}
