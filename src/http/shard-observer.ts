import type { ReplyOf } from "../peers/actions/table.ts";
import { decodeMemberMetadata } from "../peers/member-metadata.ts";
import { dataSizeOf, homeShard } from "../protocol/shard-map.ts";
import type { ServerContext } from "../server/context.ts";
import type { Sharding } from "./api.ts";

type Running = Pick<Sharding, "split" | "merge" | "rebalance">;

/** The other shards are asked for their state at most this often, and only while a dashboard is polling. */
const refreshMs = 900;

/** Whether this member's shard is being split, from the arrival of the first learner until the slots have moved. */
export function isSplitting({ replica }: ServerContext): boolean {
  const { split, parent, exporting } = replica.store.shard.ownership;
  if (exporting !== undefined) return false;
  const members = replica.status?.configuration.members ?? [];
  return (
    (split ?? parent) !== undefined ||
    members.some(({ about }) => decodeMemberMetadata(about)?.split !== undefined)
  );
}

/** Collects the state of all shards for the dashboard. */
export class ShardObserver {
  readonly #server: ServerContext;
  /** The commands per second of each shard. The map of shards has those of only one member. */
  readonly #loads = new Map<number, number>();
  #running: Running = {};
  #refreshedMs = Number.NEGATIVE_INFINITY;
  #isRefreshing = false;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  /**
   * Returns the last known state, or undefined if there is one shard and no operation. Requests a newer one in the
   * background, so that an unreachable shard cannot delay the response.
   */
  current(): Sharding | undefined {
    const { replica, settings } = this.#server;
    const shards = this.#server.shards?.directory;
    const { isSharded, ownership } = replica.store.shard;
    const hasShards = isSharded || isSplitting(this.#server);
    // A single shard can be rebalanced too. The controller's record exists from the first operation on.
    if (shards === undefined || !(hasShards || replica.store.shard.record("control") !== "")) {
      this.#running = {};
      return undefined;
    }
    void this.#refresh();
    if (!hasShards && this.#running.rebalance === undefined) return undefined;
    return {
      own: ownership.shard,
      isForwarding: settings.redirect !== "moved",
      shards: shards.map.map((info) => ({
        ...info,
        bytes: dataSizeOf(info),
        commandsPerSecond: this.#loads.get(info.shard) ?? info.commandsPerSecond,
      })),
      ...this.#running,
    };
  }

  async #refresh(): Promise<void> {
    const { clock } = this.#server;
    const shards = this.#server.shards?.directory;
    if (this.#isRefreshing || clock.monotonicMs() - this.#refreshedMs < refreshMs) return;
    this.#isRefreshing = true;
    this.#refreshedMs = clock.monotonicMs();
    const operation = shards!.ask(homeShard, "operation").then(runningOf, () => ({}));
    const loads = shards!.map.map(({ shard }) =>
      shards!.ask(shard, "load").then(
        ({ commandsPerSecond }) => this.#loads.set(shard, commandsPerSecond),
        () => this.#loads.delete(shard),
      ),
    );
    [this.#running] = await Promise.all([operation, shards!.refresh(), ...loads]);
    this.#isRefreshing = false;
  }
}

/** Returns the running operation in the reply to the action "operation". */
function runningOf({ operation }: ReplyOf<"operation">): Running {
  if (operation?.state !== "running" || operation.phase === "") return {};
  const { kind, shard, newShard, first, phase, percent, error: obstacle } = operation;
  if (kind === "rebalance") {
    const drained = operation.drained ? operation.drained.split(",") : [];
    return { rebalance: { drained, moves: operation.moves, phase, percent, obstacle } };
  }
  if (kind === "split" && phase !== "removing")
    return { split: { parent: shard, shard: newShard, first, phase, percent, obstacle } };
  if (kind === "merge" && phase !== "joining")
    return { merge: { shard, into: newShard, phase, percent, obstacle } };
  return {};
}
