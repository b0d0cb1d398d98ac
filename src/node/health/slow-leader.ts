import { parseAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { PeerNetwork } from "../../peers/network.ts";
import type { NodeId } from "../../raft/types.ts";
import { unreadiness } from "../../server/cluster/readiness.ts";
import type { ServerContext } from "../../server/context.ts";
import { type Delay, totalMsOf, type WriteDelay } from "./write-delay.ts";

/** The reply to the peer request "fitness". */
export type Fitness = {
  /** The highest delay of the member's recent periods; absent if it has measured none, or cannot serve writes. */
  readonly delayMs?: number;
  /** Set if the member serves clients. */
  readonly isReady?: true;
  /** Whether it was too slow as the leader within `limits.slowLeaderMemoryMs`. */
  readonly wasSlow: boolean;
  /** The term in which it lacked CPU time as the leader, if that has ended with the transfer. */
  readonly overloadedTerm?: number;
};

/**
 * Transfers leadership if this member's disk or CPU keeps delaying writes far more than a follower's would. A healthy
 * leader sends no message for this.
 *
 * A CPU limit that all members share slows down whichever one has the clients. That looks like a fault, so it causes one
 * transfer. The successor stays if it was slow from the start while its predecessor has recovered. A lack of CPU time
 * never returns the leadership to a member that has recently given it away.
 */
export class SlowLeader {
  readonly #server: ServerContext;
  readonly #network: PeerNetwork;
  readonly #delay: WriteDelay;
  /** The term in which this member led at the end of the last period, and the last one in which it was fast. */
  #ledTerm = 0;
  #fastTerm = 0;
  #transfer: { readonly term: number; readonly atMs: number; readonly lackedCpu: boolean } | undefined;
  #isBusy = false;

  constructor(server: ServerContext, network: PeerNetwork, delay: WriteDelay) {
    this.#server = server;
    this.#network = network;
    this.#delay = delay;
  }

  get fitness(): Fitness {
    const { clock, replica } = this.#server;
    const totals = this.#delay.periods.map(totalMsOf);
    const isReady = !replica.unavailability && unreadiness(this.#server) === "";
    const { term = 0, atMs = Number.NEGATIVE_INFINITY, lackedCpu = false } = this.#transfer ?? {};
    const wasSlow = clock.monotonicMs() - atMs < limits.slowLeaderMemoryMs;
    return {
      wasSlow,
      ...(isReady && { isReady }),
      ...(isReady && totals.length > 0 && { delayMs: Math.max(...totals) }),
      ...(wasSlow && lackedCpu && totals.at(-1)! < limits.slowWriteMs && { overloadedTerm: term }),
    };
  }

  /** Whether another member would soon give the leadership away again. False if that is unknown. */
  async isSlow(id: NodeId): Promise<boolean> {
    const { wasSlow = false, delayMs = 0 } = (await this.#ask(id)) ?? {};
    return wasSlow || this.#isFarSlower(delayMs, this.fitness.delayMs ?? 0);
  }

  /** Must be called with the result of each `WriteDelay.endPeriod`. */
  async check(last: Delay | undefined): Promise<void> {
    const { replica, parts } = this.#server;
    const term = replica.leads ? (replica.status?.term ?? 0) : 0;
    if (last !== undefined && term === this.#ledTerm && ownMsOf(last) < limits.slowWriteMs)
      this.#fastTerm = term;
    this.#ledTerm = term;
    const delayMs = this.#delay.sustainedMs(ownMsOf);
    if (term === 0 || last === undefined || delayMs < limits.slowWriteMs || this.#isBusy) return;
    this.#isBusy = true;
    await this.#handOver(term, delayMs, last.cpuMs > last.diskMs).catch((error: Error) =>
      parts.logger.error(`cannot transfer leadership: ${error.message}`),
    );
    this.#isBusy = false;
  }

  /** Transfers leadership to a ready voter while this member rejects clients, because some of them use only the leader. */
  async leaveWhileIndexing(): Promise<void> {
    const { replica, parts } = this.#server;
    const isNeeded = (): boolean => replica.leads && replica.availability.isIndexing;
    if (!isNeeded() || this.#isBusy) return;
    this.#isBusy = true;
    const ready = (await this.#askVoters()).find(({ isReady }) => isReady);
    if (ready !== undefined && isNeeded()) {
      parts.logger.error(
        `transferring leadership to ${ready.id}, because this member is building its search indexes`,
      );
      // The next call tries again.
      await replica.administration!.transferLeadership(ready.id).catch(() => {});
    }
    this.#isBusy = false;
  }

  #askVoters(): Promise<(Partial<Fitness> & { readonly id: NodeId })[]> {
    const { replica, parts } = this.#server;
    const voters = replica.status!.configuration.members.filter(
      ({ id, isVoter }) => isVoter && id !== parts.nodeId,
    );
    return Promise.all(voters.map(async ({ id }) => ({ ...(await this.#ask(id)), id })));
  }

  async #handOver(term: number, delayMs: number, lacksCpu: boolean): Promise<void> {
    const { replica, parts, clock } = this.#server;
    const replies = await this.#askVoters();
    const followsLeadership = replies.some(({ overloadedTerm }) => overloadedTerm === term - 1);
    if (lacksCpu && this.#fastTerm !== term && followsLeadership) return;
    const [best] = replies
      .filter((reply) => reply.delayMs !== undefined && this.#isFarSlower(delayMs, reply.delayMs))
      .filter(({ wasSlow }) => !(lacksCpu && wasSlow))
      .sort((a, b) => Number(a.wasSlow) - Number(b.wasSlow) || a.delayMs! - b.delayMs!);
    if (best === undefined || !replica.leads || replica.status?.term !== term) return;
    const cause = lacksCpu ? "this member lacks CPU time" : "this member's disk is slow";
    parts.logger.error(
      `transferring leadership to ${best.id}, because ${cause}: it delays each write by ${Math.round(delayMs)} ms, and ${best.id} by ${Math.round(best.delayMs!)} ms`,
    );
    this.#transfer = { term, atMs: clock.monotonicMs(), lackedCpu: lacksCpu };
    await replica.administration!.transferLeadership(best.id);
  }

  #isFarSlower(ms: number, otherMs: number): boolean {
    return ms >= Math.max(limits.slowWriteMs, limits.slowLeaderFactor * otherMs);
  }

  /** Resolves with undefined if the member does not reply in time, or runs a release without this request. */
  #ask(id: NodeId): Promise<Fitness | undefined> {
    const network = this.#network;
    const address = network.isUp(id) ? parseAddress(network.addressOf(id) ?? "") : undefined;
    if (address === undefined) return Promise.resolve(undefined);
    return network.ask(address, { type: "fitness" }).then(
      ({ answer }) => answer as Fitness,
      () => undefined,
    );
  }
}

function ownMsOf({ diskMs, cpuMs }: Delay): number {
  return diskMs + cpuMs;
}
