import type { Address } from "../base/address.ts";
import { type MemberInfo, topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import type { ClusterSample, Instance } from "./events.ts";

/** The cluster in Sentinel's terms: a master, its replicas, and the other Sentinels. */
export class ClusterView {
  readonly #server: ServerContext;
  readonly #isUp: (id: string) => boolean;

  constructor(server: ServerContext, isUp: (id: string) => boolean) {
    this.#server = server;
    this.#isUp = isUp;
  }

  /** The ID of this member's Sentinel. Every Sentinel uses its member's Redis Cluster node ID. */
  get ownName(): string {
    return topologyOf(this.#server)?.self.name ?? this.#server.parts.runId;
  }

  get term(): number {
    return topologyOf(this.#server)?.term ?? 0;
  }

  /** The number of voters in a majority. */
  get quorum(): number {
    const voters = topologyOf(this.#server)?.members.filter(({ isVoter }) => isVoter).length ?? 1;
    return Math.floor(voters / 2) + 1;
  }

  /** Returns the index of the last log entry that the member is known to have, or 0. */
  offsetOf(runId: string): number {
    return topologyOf(this.#server)?.members.find(({ name }) => name === runId)?.index ?? 0;
  }

  /** The followers whose client address is known. */
  get replicas(): Instance[] {
    const topology = topologyOf(this.#server);
    const followers = topology?.members.filter((member) => member !== topology.leader) ?? [];
    return followers.flatMap((member) => this.#instance(member, member.client));
  }

  /** The Sentinel ports of the other members. */
  get sentinels(): Instance[] {
    const topology = topologyOf(this.#server);
    const others = topology?.members.filter((member) => member !== topology.self) ?? [];
    return others.flatMap((member) => this.#instance(member, member.sentinel));
  }

  sample(before: ClusterSample | undefined): ClusterSample {
    const leader = topologyOf(this.#server)?.leader?.client;
    const { replicas, sentinels, quorum } = this;
    return { leader, lastLeader: leader ?? before?.lastLeader, replicas, sentinels, quorum };
  }

  #instance({ id, name, link }: MemberInfo, address: Address | undefined): Instance[] {
    if (address === undefined) return [];
    const isSelf = id === this.#server.parts.nodeId;
    return [{ ...address, runId: name, isUp: isSelf || (link !== "lost" && this.#isUp(id)) }];
  }
}
