import { ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { changesConnection } from "../api/call.ts";
import { KvClientError } from "../errors.ts";
import { lower } from "../operations/definitions.ts";
import { outcomeOf } from "../operations/outcome.ts";
import type { ClientCluster } from "./cluster.ts";
import type { ClientNode } from "./node.ts";
import type { ClientShards } from "./shards.ts";
import { slotOfCommand } from "./slots.ts";

/**
 * Decides when an acquired connection moves to another shard. It can move while the server holds no state for it,
 * or only an empty transaction, which is begun again at the new node.
 */
export class LeaseRoute {
  readonly #shards: ClientShards;
  readonly #database: number;
  #isInMulti = false;
  /** Whether the connection watches keys or has queued commands. */
  #isBound = false;
  /** Whether a command such as SELECT has changed the connection permanently. */
  #isPinned = false;

  constructor(shards: ClientShards, database: number) {
    this.#shards = shards;
    this.#database = database;
  }

  get isInMulti(): boolean {
    return this.#isInMulti;
  }

  get mayMove(): boolean {
    return !this.#isBound && !this.#isPinned;
  }

  /** Records a command that is being sent. */
  track(words: readonly RequestArgument[]): void {
    const name = lower(words[0]);
    if (name === "multi") this.#isInMulti = true;
    else if (name === "exec" || name === "discard") {
      this.#isBound &&= !this.#isInMulti;
      this.#isInMulti = false;
    } else if (name === "unwatch") this.#isBound = this.#isInMulti;
    else if (name !== "watch" && changesConnection(words)) this.#isPinned = true;
    else this.#isBound ||= this.#isInMulti || name === "watch";
  }

  /** Records that the last command, which may have been WATCH, was rejected while the connection had no state. */
  refused(): void {
    this.#isBound = false;
  }

  /** Whether the command's keys are in another shard than `node`, and this client can reach that shard. */
  leadsAway(words: readonly RequestArgument[], node: ClientNode): boolean {
    const cluster = this.#clusterOf(words);
    return (
      cluster !== undefined && !cluster.has(node) && (cluster.healthy.length > 0 || this.#shards.redirects)
    );
  }

  /** Returns the leader of the shard with the command's keys, or else another of its members. */
  async targetOf(words: readonly RequestArgument[]): Promise<ClientNode> {
    const cluster = this.#clusterOf(words);
    await cluster?.discovered();
    const node = cluster?.preferred;
    if (node === undefined)
      throw new KvClientError("UNREACHABLE", "no member of the key's shard can be reached");
    return node;
  }

  /**
   * Whether an error says that a split has moved the command's keys, or is moving them. The map is then
   * fetched from `node`, so that the command can be sent again.
   */
  async isSplitRefusal(
    words: readonly RequestArgument[],
    error: KvClientError,
    node: ClientNode,
  ): Promise<boolean> {
    if (!/^MOVED \d+ \S+$|^TRYAGAIN a split/.test(error.message)) return false;
    const cluster = this.#clusterOf(words) ?? this.#shards.home.cluster;
    await cluster.query(node);
    const outcome = outcomeOf(new ReplyError(error.message));
    // If `node` is a load balancer, the next connection must bypass it.
    if (outcome.type === "elsewhere" && outcome.leader !== undefined) cluster.hinted(outcome.leader, node);
    return error.code === "TRYAGAIN" || this.leadsAway(words, node);
  }

  #clusterOf(words: readonly RequestArgument[]): ClientCluster | undefined {
    const slot = this.#shards.wasSharded ? slotOfCommand(words, this.#database) : undefined;
    return slot === undefined ? undefined : this.#shards.ownerOf(slot).cluster;
  }
}
