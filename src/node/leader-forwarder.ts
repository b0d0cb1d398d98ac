import { parseAddress } from "../base/address.ts";
import { type ErrorCode, isTransient, KvorumError } from "../base/errors.ts";
import type { PeerNetwork } from "../peers/network.ts";
import type { PeerRequest } from "../peers/requests.ts";
import type { Clock } from "../platform/clock.ts";
import { type PollOptions, retry } from "../platform/retry.ts";
import type { Change } from "../raft/configuration.ts";
import type { NodeId } from "../raft/types.ts";
import type { MemberChanges } from "../replica/contract.ts";
import type { Member } from "../replica/member.ts";

/** A request for a membership or leadership change, which only the leader can make. */
interface Administer extends PeerRequest {
  readonly type: "administer";
  readonly change?: Change;
  /** The member that should become leader; "" lets the leader choose. */
  readonly leader?: NodeId | "";
}

export interface LeaderForwarderParts {
  readonly id: NodeId;
  readonly member: Member;
  readonly network: PeerNetwork;
  readonly clock: Clock;
}

/** How a change is retried. The timeout covers an election and the commit of the new leader's first entry. */
export const changeRetries: PollOptions = { timeoutMs: 5_000, backoff: { minMs: 50 }, finishesAttempt: true };

/** Changes the membership or the leader from any member, by forwarding the request to the leader. */
export class LeaderForwarder implements MemberChanges {
  readonly #parts: LeaderForwarderParts;

  constructor(parts: LeaderForwarderParts) {
    this.#parts = parts;
  }

  async changeMembers(change: Change): Promise<void> {
    await this.#try(async (leader) => {
      if (change.type === "remove" && change.id === leader) {
        // A leader cannot remove itself, so it transfers leadership first.
        await this.#ask(leader, { type: "administer", leader: "" });
        throw new KvorumError("NOT_LEADER", "the leader has just handed over");
      }
      await this.#ask(leader, { type: "administer", change });
    });
  }

  async transferLeadership(to: NodeId | "" = ""): Promise<void> {
    await this.#try(async (leader) => {
      if (leader !== to) await this.#ask(leader, { type: "administer", leader: to });
    });
  }

  /** Executes a request that another member has forwarded to this leader. */
  async answer(request: PeerRequest): Promise<{ refusal?: ErrorCode; message?: string }> {
    const { change, leader } = request as Administer;
    const { member } = this.#parts;
    try {
      if (change !== undefined) await member.changeMembers(change);
      else await member.transferLeadership(leader || undefined);
      return {};
    } catch (error) {
      if (error instanceof KvorumError) return { refusal: error.code, message: error.message };
      throw error;
    }
  }

  /** Runs `work` with the current leader, and retries it after transient errors. */
  async #try(work: (leader: NodeId) => Promise<void>): Promise<void> {
    const { member, clock } = this.#parts;
    const retriesAfter = (error: unknown): boolean => isTransient(error) && error.applied === "no";
    await retry(clock, { ...changeRetries, retriesAfter }, () => {
      const leader = member.status.leaderId;
      if (leader === undefined) throw new KvorumError("CLUSTERDOWN", "no leader is known, try again");
      return work(leader);
    });
  }

  async #ask(leader: NodeId, request: Administer): Promise<void> {
    const { id, network } = this.#parts;
    const address = parseAddress(network.addressOf(leader) ?? "");
    const { refusal, message } =
      leader === id || address === undefined
        ? await this.answer(request)
        : (await network.ask(address, request)).answer;
    if (refusal !== undefined) throw new KvorumError(refusal as ErrorCode, String(message));
  }
}
