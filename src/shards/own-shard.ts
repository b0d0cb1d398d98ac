import type { ShardView } from "../engine/state/shard/shard-state.ts";
import { decodeMemberMetadata, type MemberMetadata } from "../peers/member-metadata.ts";
import type { PeerNetwork } from "../peers/network.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ShardInfo, ShardMember } from "../protocol/shard-map.ts";
import { type CallArgument, call, catchUp } from "../replica/caller.ts";
import { foreignSizeOf, ownKeyCount } from "../replica/own-keys.ts";
import type { ServerContext } from "../server/context.ts";
import { replyValue } from "./reply-value.ts";

/** The shard of this member. */
export class OwnShard {
  readonly id: string;
  /** The replicated state, as far as this member has applied it. */
  readonly state: ShardView;
  readonly #server: ServerContext;
  readonly #network: PeerNetwork;
  /** The Raft group in which this member last caught up with its leader. */
  #currentGroup: number | undefined;
  #isCatchingUp = false;

  constructor(server: ServerContext, network: PeerNetwork) {
    this.id = server.parts.nodeId;
    this.state = server.replica.store.shard;
    this.#server = server;
    this.#network = network;
  }

  get number(): number {
    return this.state.ownership.shard;
  }

  /**
   * Whether `number` can be trusted and the shard has its slots. The log of a shard begins with that of its
   * parent, so a member that is still applying it would take itself for the parent.
   */
  get isCurrent(): boolean {
    const group = this.#network.currentGroup;
    const isLoaded = this.#server.replica.availability.hasData;
    const isKnown =
      group === undefined || group === this.#currentGroup || group === this.state.ownership.ticket;
    return isLoaded && isKnown && this.state.phase !== "awaitingRelease";
  }

  get leads(): boolean {
    return this.#server.replica.leads;
  }

  /** A value that changes whenever the leader or the members do. */
  get epoch(): string {
    const { status } = this.#server.replica;
    return `${status?.term} ${status?.leaderId} ${status?.configurationIndex}`;
  }

  get leaderPeer(): string | undefined {
    const leaderId = this.#server.replica.status?.leaderId;
    return leaderId === undefined ? undefined : this.#network.addressOf(leaderId);
  }

  /** The learners that are copying the data for a split, with their metadata. */
  get splitLearners(): (MemberMetadata & { readonly id: string; readonly split: number })[] {
    return (this.#server.replica.status?.configuration.members ?? []).flatMap(({ id, about }) => {
      const known = about.includes('"split"') ? decodeMemberMetadata(about) : undefined;
      return known?.split === undefined ? [] : [{ ...known, id, split: known.split }];
    });
  }

  get info(): ShardInfo {
    const { replica, stats } = this.#server;
    const { store, status } = replica;
    const { shard, first, last, ticket } = this.state.ownership;
    const leader = status === undefined ? this.id : (status.leaderId ?? "");
    const foreignBytes = foreignSizeOf(replica).bytes;
    return {
      ...{ shard, first, last, ticket, leader },
      keys: ownKeyCount(replica),
      members: this.#members().sort((a, b) => Number(b.id === leader) - Number(a.id === leader)),
      term: status?.term ?? 0,
      bytes: store.residentBytes - foreignBytes,
      usedBytes: store.keyValueBytes - foreignBytes,
      commandsPerSecond: Math.round(stats.commandRate.perSecond),
      isReachable: true,
    };
  }

  /** Executes an internal command in this shard. Rejects with KvorumError if the reply is an error. */
  async call(...args: readonly CallArgument[]): Promise<Reply> {
    return replyValue(await call(this.#server.replica, args));
  }

  /** Executes KVORUM SHARD with an action that replies 1 or 0. Strings are sent as UTF-8. */
  async change(action: string, ...args: readonly (string | number)[]): Promise<boolean> {
    const encoded = args.map((arg) => Buffer.from(String(arg)));
    return (await this.call("KVORUM", "SHARD", action, ...encoded)) === 1;
  }

  /** Logs an entry, and resolves with its cluster time and the offset of wall time from it. */
  async clusterTime(): Promise<{ readonly timeMs: number; readonly wallAheadMs: number }> {
    const [timeMs, wallAheadMs] = (await this.call("KVORUM", "SHARD", "TIME")) as [number, number];
    return { timeMs, wallAheadMs };
  }

  /** Establishes `isCurrent` for a member whose group was not created by a split, but by a recovery. */
  tick(): void {
    const { group } = this.#network.self;
    if (group === undefined || this.isCurrent || this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    void catchUp(this.#server.replica).then((error) => {
      this.#isCatchingUp = false;
      if (error === "") this.#currentGroup = group;
    });
  }

  /** The members that clients may use. A node that has always run alone has no addresses in its configuration. */
  #members(): ShardMember[] {
    const configured = this.#server.replica.status?.configuration.members ?? [
      { id: this.id, isVoter: true, about: "" },
    ];
    return configured.flatMap(({ id, isVoter, about }) => {
      const known = decodeMemberMetadata(about);
      const addresses = known ?? (id === this.id ? this.#network.self : undefined);
      if (addresses === undefined || known?.split !== undefined || known?.incarnation === "") return [];
      const { client, peer, http, clusterClient } = addresses;
      return [{ id, isVoter, client, peer, ...(http && { http }), ...(clusterClient && { clusterClient }) }];
    });
  }
}
