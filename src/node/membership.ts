import { type Address, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import type { DataDirectory } from "../log/directory/data-directory.ts";
import type { Hello } from "../peers/hello.ts";
import {
  decodeMemberMetadata,
  encodeMemberMetadata,
  isMemberMetadata,
  type MemberMetadata,
} from "../peers/member-metadata.ts";
import type { PeerNetwork } from "../peers/network.ts";
import type { PeerReply, PeerRequest } from "../peers/requests.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { retry } from "../platform/retry.ts";
import type { Change, Member as Configured } from "../raft/configuration.ts";
import type { NodeId } from "../raft/types.ts";
import type { Member } from "../replica/member.ts";
import type { Who } from "./bootstrap.ts";
import { JoinerMemory } from "./joiner-memory.ts";
import { changeRetries, LeaderForwarder } from "./leader-forwarder.ts";

export interface MembershipParts {
  /**
   * Whether this node was started with `fsync interval`. If so, it tells the other members that a crash can
   * lose its log entries.
   */
  readonly syncsLate: boolean;
  /** The peer address of the leader that has added this node, if it has joined since it started. */
  readonly addedBy?: Address | undefined;
  /** Returns addresses that may belong to members, for a node that knows none. */
  readonly findContacts: () => Promise<readonly Address[]>;
  readonly member: Member;
  readonly network: PeerNetwork;
  readonly directory: DataDirectory;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called with the reason when the node must stop because its data directory no longer belongs to a member.
   */
  readonly removed: (reason: string, removal: Removal) => void;
}

/**
 * "confirmed" means that another member has reported a membership without this node's ID, so the cluster exists
 * without this data directory. Otherwise the directory may be the last copy of the data.
 */
export type Removal = "confirmed" | "unconfirmed";

/** Why a membership does not include a data directory: its ID is missing, or has another directory. */
type Fate = "removed" | "replaced";

const checkIntervalMs = 500;

/**
 * Maintains the membership. The leader adds nodes that ask to join, promotes learners that want to vote once
 * they have caught up, and records changed addresses. Other members check whether they have been removed.
 */
export class MembershipManager {
  /** Executes the changes that operators request at any member. */
  readonly changes: LeaderForwarder;
  readonly #parts: MembershipParts;
  readonly #timer: Timer;
  readonly #joinerMemory: JoinerMemory;
  #isBusy = false;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.#joinerMemory = new JoinerMemory(parts.member);
    this.changes = new LeaderForwarder({ ...parts, id: parts.directory.identity.nodeId });
    this.#timer = parts.clock.every(checkIntervalMs, () => void this.#check());
  }

  close(): void {
    this.#timer.cancel();
  }

  /** Handles a request from another node. */
  async answer(peerRequest: PeerRequest, from: Hello): Promise<PeerReply> {
    if (peerRequest.type === "join") return this.#join(peerRequest, from);
    if (peerRequest.type === "administer") return this.changes.answer(peerRequest);
    throw new KvorumError("ERR", `unknown question '${peerRequest.type}'`);
  }

  /** The members as of the last applied entry. */
  get members(): Pick<Who, "members" | "membersIndex"> {
    const { index, configuration } = this.#parts.member.placed;
    return { members: configuration.members, membersIndex: index };
  }

  /** This node's peer address as recorded in the membership. */
  get ownPeer(): string | undefined {
    return decodeMemberMetadata(this.#find(this.#parts.directory.identity.nodeId)?.about ?? "")?.peer;
  }

  async #join({ about, memory }: PeerRequest, from: Hello): Promise<PeerReply> {
    const { network, directory } = this.#parts;
    if (!isMemberMetadata(about) || about.incarnation !== from.incarnation)
      throw new KvorumError("ERR", "the request to join does not describe the node that sent it");
    const leader = this.#leader;
    if (leader !== directory.identity.nodeId)
      return { leader: leader === undefined ? undefined : network.addressOf(leader) };
    this.#rejectOlderRelease(from);
    await this.#recordOwnAddresses();
    await this.#admit(from, about);
    // The placeholder is removed last, so that a request that is repeated after a failure still finds it.
    const placeholder = this.#placeholderAt(about.peer);
    if (placeholder !== undefined) await this.#change({ type: "remove", id: placeholder.id });
    // A repeated request may find the entry of an earlier one, which the next leader can still discard.
    const { index, configuration } = this.#parts.member.placed;
    const committed = configuration.members.find(({ id }) => id === from.id);
    if (decodeMemberMetadata(committed?.about ?? "")?.incarnation !== about.incarnation)
      throw new KvorumError("BUSY", `a majority of the voters has not confirmed the join of ${from.id} yet`);
    await this.#joinerMemory.prepare(from, memory);
    return { hashKey: directory.identity.hashKey, joinedAt: index };
  }

  /**
   * Rejects a node whose release does not support the cluster's engine version. It would stop at the first log
   * entry that it cannot apply.
   */
  #rejectOlderRelease(from: Hello): void {
    const { engineVersion } = this.#parts.member;
    const known = from.engineVersion;
    if (known >= engineVersion) return;
    throw new KvorumError(
      "ERR",
      `${from.id} runs an older release of kvorum than this cluster allows (it knows engine version ${known}, the cluster uses ${engineVersion}): start ${from.id} with the release of the other members`,
    );
  }

  /** Adds a node as a learner. A member that returns with a new data directory is replaced by a learner. */
  async #admit(from: Hello, about: MemberMetadata): Promise<void> {
    const { id } = from;
    const { network, logger, directory } = this.#parts;
    const known = this.#find(id);
    const text = encodeMemberMetadata(about);
    if (about.wantsVote && this.#parts.member.persistence.fsync === "interval")
      throw new KvorumError(
        "ERR",
        "its only voter syncs now and then (fsync interval): take replicas, or no others",
      );
    // Reject the join if `fsync interval` was set with CONFIG SET rather than at startup. After a crash and
    // restart, this node would not warn the new learner that it may have lost entries that the learner has.
    if (this.#parts.member.persistence?.fsync === "interval" && !this.#parts.syncsLate)
      throw new KvorumError(
        "ERR",
        "CONFIG SET has relaxed its fsync: set appendfsync always there, or restart it with --fsync interval",
      );
    if (known === undefined) {
      const placeholder = this.#placeholderAt(about.peer);
      await this.#change(
        { type: "addLearner", id, about: placeholder ? asRegistered(about, placeholder) : text },
        from,
      );
      logger.info(`${id} (${about.peer}) is a member now`);
      return;
    }
    const before = decodeMemberMetadata(known.about)?.incarnation;
    if (before === about.incarnation) return;
    if (before === "") {
      await this.#change({ type: "describe", id, about: asRegistered(about, known) }, from);
      logger.info(`${id} (${about.peer}) has joined, as announced`);
      return;
    }
    if (id === directory.identity.nodeId || network.isUp(id))
      throw new KvorumError(
        "ERR",
        `${id} is running elsewhere: give this node another --id, or stop that one`,
      );
    logger.info(`${id} has a new data directory: it rejoins as a learner`);
    if (known.isVoter)
      await this.#change(
        { type: "demote", id, about: encodeMemberMetadata({ ...about, wantsVote: true }) },
        from,
      );
    else {
      await this.#change({ type: "remove", id });
      await this.#change({ type: "addLearner", id, about: text }, from);
    }
  }

  /** Returns the learner that etcd's MemberAdd has registered for a peer address. That call does not know the node's ID. */
  #placeholderAt(peer: string): Configured | undefined {
    return this.#members.find((member) => {
      const about = decodeMemberMetadata(member.about);
      return about?.etcdId !== undefined && about.incarnation === "" && about.peer === peer;
    });
  }

  /**
   * Updates this node's addresses in the membership if they have changed, or are missing because it was the
   * only member.
   */
  async #recordOwnAddresses(): Promise<void> {
    const { directory, network } = this.#parts;
    const { nodeId, incarnation } = directory.identity;
    const own = this.#find(nodeId);
    const about = encodeMemberMetadata({
      ...network.self,
      incarnation,
      etcdId: decodeMemberMetadata(own?.about ?? "")?.etcdId,
    });
    if (own !== undefined && own.about !== about) await this.#change({ type: "describe", id: nodeId, about });
  }

  /**
   * Changes the membership, waiting while another change is in progress. `joining` is the node being added.
   * Its release is checked on each attempt, because the engine version may be raised in the meantime.
   */
  async #change(change: Change, joining?: Hello): Promise<void> {
    const retriesAfter = (error: unknown): boolean => error instanceof KvorumError && error.code === "BUSY";
    await retry(this.#parts.clock, { ...changeRetries, retriesAfter }, () => {
      if (joining !== undefined) this.#rejectOlderRelease(joining);
      return this.#parts.member.changeMembers(change);
    });
  }

  async #check(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      if (this.#leader === this.#parts.directory.identity.nodeId) await this.#lead();
      else await this.#follow();
    } catch (error) {
      this.#parts.logger.debug(`members: ${error instanceof Error ? error.message : String(error)}`);
    }
    this.#isBusy = false;
  }

  async #lead(): Promise<void> {
    const { network, directory } = this.#parts;
    const others = this.#members.filter(({ id }) => id !== directory.identity.nodeId);
    const recorded = decodeMemberMetadata(this.#find(directory.identity.nodeId)?.about ?? "");
    // The slot map names this address even if a shard has no other member.
    const hasMoved = recorded !== undefined && recorded.clusterClient !== network.self.clusterClient;
    if (others.length > 0 || hasMoved) await this.#recordOwnAddresses();
    for (const { id, isVoter, about } of others) {
      const known = decodeMemberMetadata(about);
      const moved = network.movedTo(id);
      if (known !== undefined && moved !== undefined) {
        const { etcd: _, sentinel: __, http: ___, clusterClient: ____, ...others } = known;
        await this.#change({ type: "describe", id, about: encodeMemberMetadata({ ...others, ...moved }) });
      }
      // The promotion is rejected until the learner has caught up.
      else if (!isVoter && known?.wantsVote) await this.#promote(id);
    }
  }

  async #promote(id: NodeId): Promise<void> {
    await this.#parts.member.changeMembers({ type: "promote", id });
    this.#parts.logger.info(`${id} has caught up and is a voter now`);
  }

  /**
   * Checks whether this node was removed, since removed nodes are not notified. While no leader is known, it
   * asks the other members for the current membership.
   */
  async #follow(): Promise<void> {
    if (this.#leader !== undefined) return;
    const { network, directory, member, addedBy, findContacts } = this.#parts;
    const { nodeId, joinedAt = 0 } = directory.identity;
    const { index, configuration } = member.placed;
    // A newly joined node also replays entries from before its join, whose memberships do not include it.
    const from = Math.max(index, joinedAt);
    const ownFate = this.#fateIn({ members: configuration.members, membersIndex: index }, joinedAt);
    const addresses = this.#members
      .filter(({ id }) => id !== nodeId)
      .flatMap(({ id }) => parseAddress(network.addressOf(id) ?? "") ?? []);
    // A node that is removed before it receives the log knows no members.
    if (index < joinedAt && addresses.length === 0) addresses.push(...(await findContacts()));
    if (index < joinedAt && addedBy !== undefined) addresses.unshift(addedBy);
    let newestIndex = 0;
    for (const address of addresses) {
      const answered = await network.ask(address, { type: "who" }).catch(ignore);
      if (answered === undefined) continue;
      const who = answered.answer as Who;
      // During a split, a former member of this shard reports the members of its new one.
      const { group = answered.from.group } = who;
      if (group !== answered.from.group || group !== directory.identity.group) continue;
      // The membership in this node's own log counts as a confirmation if the other member reports it too.
      const fate = this.#fateIn(who, ownFate === undefined ? from : from - 1);
      if (fate !== undefined) return this.#stop(fate, fate === "removed" ? "confirmed" : "unconfirmed");
      if (this.#isJoinLost(who, answered.from)) return;
      const { members = [], membersIndex = 0 } = who;
      if (membersIndex > Math.max(member.status.configurationIndex, newestIndex)) {
        newestIndex = membersIndex;
        network.acceptLaterVoters(members);
      }
    }
    if (ownFate !== undefined) this.#stop(ownFate, "unconfirmed");
  }

  /**
   * Returns what has become of this node if the given membership is newer than log index `from` and no longer
   * includes it with its current data directory.
   */
  #fateIn(
    { members, membersIndex = 0 }: Pick<Who, "members" | "membersIndex">,
    from: number,
  ): Fate | undefined {
    const { nodeId, incarnation } = this.#parts.directory.identity;
    if (members === undefined || membersIndex <= from) return undefined;
    const own = members.find((one) => one.id === nodeId);
    if (own === undefined) return "removed";
    const recorded = decodeMemberMetadata(own.about)?.incarnation ?? "";
    return recorded === "" || recorded === incarnation ? undefined : "replaced";
  }

  #stop(fate: Fate, removal: Removal): void {
    const { directory, member, removed } = this.#parts;
    if (member.departure === "forked") return;
    member.departure = "removed";
    const why =
      fate === "removed" ? "was removed from its cluster" : "has rejoined with another data directory";
    removed(
      `${directory.identity.nodeId} ${why}: this directory is no longer a member; to come back, start with --join and an empty directory`,
      removal,
    );
  }

  /**
   * Returns whether the only voter has lost the log entry that added this node, and if so stops the node.
   * This can happen with `fsync interval` if the voter's machine crashes before the next fsync.
   */
  #isJoinLost({ members }: Pick<Who, "members">, { id, syncsLate }: Hello): boolean {
    const { nodeId } = this.#parts.directory.identity;
    const voters = this.#members.filter(({ isVoter }) => isVoter);
    if (members === undefined || !syncsLate || voters.length !== 1 || voters[0]!.id !== id) return false;
    if (members.some((one) => one.id === nodeId)) return false;
    this.#parts.removed(
      `${id} has lost the entry that made ${nodeId} a member: to come back, start with --replica-of and an empty directory`,
      "unconfirmed",
    );
    return true;
  }

  get #leader(): NodeId | undefined {
    return this.#parts.member.status.leaderId;
  }

  get #members(): readonly Configured[] {
    return this.#parts.member.status.configuration.members ?? [];
  }

  #find(id: NodeId): Configured | undefined {
    return this.#members.find((member) => member.id === id);
  }
}

/** Returns the metadata of a node that was registered in advance. It becomes a voter only if both request it. */
function asRegistered({ wantsVote, ...about }: MemberMetadata, registered: Configured): string {
  const { wantsVote: mayVote, etcdId } = decodeMemberMetadata(registered.about)!;
  return encodeMemberMetadata({ ...about, etcdId, ...(wantsVote && mayVote && { wantsVote }) });
}

function ignore(): undefined {}
