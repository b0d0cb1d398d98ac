import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { ask } from "../operations/ask.ts";
import { type Consistency, linearizable } from "../options/consistency.ts";
import type { ClientNode } from "./node.ts";
import { firstKeyOf, keyInSlot } from "./slots.ts";

/** The maximum time to wait for a node to catch up to a revision. */
const awaitMsMax = 1_000;
/**
 * A separate connection for the blocking CONSISTENCY AWAIT command, so that no operation queues behind it.
 */
const awaitConnection: Consistency = { key: "await", isStale: false, setup: [] };

/**
 * Provides read-your-writes consistency for stale reads in one shard. It tracks which nodes have applied all of this
 * client's writes and all revisions that it has seen, and stale reads go only to those nodes.
 *
 * Before a stale read, the client fetches the current revision from the nodes that acknowledged its writes,
 * then waits in the background for other nodes to reach it. A client that makes no stale reads pays nothing.
 * A read waits only for writes that were acknowledged before it started.
 */
export class Freshness {
  readonly #awaitMs: number;
  /** The minimum revision that a node must have applied to serve a stale read. */
  #floor = 0;
  /** Number of acknowledged writes whose revisions `#floor` already accounts for. */
  #covered = 0;
  /** Number of acknowledged writes. */
  #writes = 0;
  /**
   * The nodes that acknowledged writes not yet covered by `#floor`, each with the sequence number of its last
   * such write.
   */
  readonly #acknowledgers = new Map<ClientNode, number>();
  /** The acknowledgers whose last query failed. */
  readonly #failed = new WeakSet<ClientNode>();
  /** The sequence number of the last write that no known member acknowledged; 0 once a member has it. */
  #indirect = 0;
  readonly #firstSlot: number;
  #learning: Promise<void> | undefined;
  readonly #catchingUp = new Set<ClientNode>();
  /** The highest revision seen while `#checkRevisionReset` is running; undefined otherwise. */
  #seenDuringCheck: number | undefined;

  /** `silenceMs` is the connection's read timeout. CONSISTENCY AWAIT must block for less than that. */
  constructor(silenceMs: number, firstSlot: number) {
    this.#firstSlot = firstSlot;
    this.#awaitMs = Math.min(awaitMsMax, Math.ceil(silenceMs / 2));
  }

  get writes(): number {
    return this.#writes;
  }

  /** Records that a node has acknowledged, and therefore applied, a write. */
  wrote(node: ClientNode): void {
    this.#acknowledgers.set(node, ++this.#writes);
  }

  /**
   * Records a write that may have reached this shard through another one, so that no member is known to have
   * applied it. Stale reads are then sent as linearizable reads, until one of those has succeeded.
   */
  wroteIndirectly(): void {
    this.#indirect = ++this.#writes;
  }

  /**
   * Records that `node` has answered a linearizable read after this client's first `writes` writes. It replaces
   * the nodes that acknowledged only those and have failed. The others remain, because `node` may have
   * forwarded the read to a shard that this client does not know yet.
   */
  sawAll(node: ClientNode, writes: number): void {
    if (this.#indirect <= writes) this.#indirect = 0;
    for (const [other, last] of this.#acknowledgers)
      if (last <= writes && (this.#failed.has(other) || !other.breaker.isClosed))
        this.#acknowledgers.delete(other);
    this.#acknowledgers.set(node, Math.max(writes, this.#acknowledgers.get(node) ?? 0));
  }

  /** Records a revision seen in a reply. */
  saw(revision: number): void {
    this.#raiseFloor(revision);
  }

  /** Whether the minimum revision for stale reads accounts for this client's first `writes` writes. */
  covers(writes: number): boolean {
    return this.#covered >= writes;
  }

  /**
   * Fetches the revision that covers all writes so far, or joins a query already in flight. Rejects if a node
   * fails.
   */
  learn(): Promise<void> {
    this.#learning ??= this.#learn().finally(() => {
      this.#learning = undefined;
    });
    return this.#learning;
  }

  /**
   * Whether a stale read on this node sees all of this client's writes. If not, starts waiting in the
   * background for the node to catch up. `words` is the read.
   */
  has(node: ClientNode, words: readonly RequestArgument[]): boolean {
    if (node.appliedRevision >= this.#floor) return true;
    if (!this.#catchingUp.has(node)) void this.#catchUp(node, firstKeyOf(words));
    return false;
  }

  async #learn(): Promise<void> {
    if (this.#indirect > 0) throw new Error("no member is known to have applied the writes");
    const writes = this.#writes;
    await Promise.all([...this.#acknowledgers].map(([node, last]) => this.#ask(node, last)));
    this.#covered = writes;
  }

  async #ask(node: ClientNode, last: number): Promise<void> {
    this.#failed.delete(node);
    const revision = await this.#revisionAt(node, 0).catch((error: unknown) => {
      this.#failed.add(node);
      throw error;
    });
    node.appliedRevision = Math.max(node.appliedRevision, revision);
    this.#raiseFloor(revision);
    if (this.#acknowledgers.get(node) === last) this.#acknowledgers.delete(node);
  }

  async #catchUp(node: ClientNode, key: RequestArgument | undefined): Promise<void> {
    this.#catchingUp.add(node);
    try {
      const floor = this.#floor;
      const revision = await this.#revisionAt(node, floor);
      node.appliedRevision = Math.max(node.appliedRevision, revision);
      if (revision < floor) await this.#checkRevisionReset(node, floor, key ?? keyInSlot(this.#firstSlot));
    } catch {
      // The node cannot be reached, so it gets no stale reads.
    } finally {
      this.#catchingUp.delete(node);
    }
  }

  /**
   * Handles a node that has not reached `floor` in time. Either it lags, or revisions have restarted from 0
   * because the cluster was replaced or kept its data only in memory. A linearizable read reveals the current
   * revision; if that is lower, `#floor` is lowered to it. `key` is in this shard, and the user should be allowed to read it.
   */
  async #checkRevisionReset(node: ClientNode, floor: number, key: RequestArgument): Promise<void> {
    if (this.#seenDuringCheck !== undefined) return;
    this.#seenDuringCheck = 0;
    try {
      const lane = node.lane(linearizable);
      // The commands are pipelined, so the second executes right after the first.
      const [read, revision] = await Promise.all([
        ask(lane, ["EXISTS", key]),
        ask(lane, ["CONSISTENCY", "AWAIT", 0, 1]),
      ]);
      if (read instanceof ReplyError || typeof revision !== "number") return;
      node.appliedRevision = Math.max(node.appliedRevision, revision);
      if (revision < floor) this.#floor = Math.max(revision, this.#seenDuringCheck);
    } finally {
      this.#seenDuringCheck = undefined;
    }
  }

  #raiseFloor(revision: number): void {
    this.#floor = Math.max(this.#floor, revision);
    if (this.#seenDuringCheck !== undefined)
      this.#seenDuringCheck = Math.max(this.#seenDuringCheck, revision);
  }

  async #revisionAt(node: ClientNode, wanted: number): Promise<number> {
    const reply: Reply = await ask(node.lane(awaitConnection), [
      "CONSISTENCY",
      "AWAIT",
      wanted,
      this.#awaitMs,
    ]);
    if (typeof reply === "number") return reply;
    throw reply instanceof ReplyError ? new Error(reply.message) : new Error("no revision");
  }
}
