import type { ShardLocation } from "../../../src/protocol/shard-map.ts";
import { call } from "../../../src/replica/caller.ts";
import type { HostedNode } from "./hosted-node.ts";

/**
 * Makes the target of each merge log the location of its source once more, after it has adopted the slots. A
 * member that stores its map at that moment does the same, but random runs rarely reach it.
 */
export class StaleMaps {
  /** The source of each node's merge in progress. */
  readonly #sources = new Map<HostedNode, ShardLocation>();

  look(node: HostedNode): void {
    const replica = node.running?.replica;
    if (!replica?.leads) return;
    const { ownership, locations } = replica.store.shard;
    const source =
      locations.find(({ shard }) => shard === ownership.importing?.shard) ?? this.#sources.get(node);
    if (source === undefined) return;
    this.#sources.set(node, source);
    if (ownership.lastMerged !== source.shard) return;
    this.#sources.delete(node);
    const locate = ["KVORUM", "SHARD", "LOCATE", JSON.stringify(source)];
    node.host.childOf(node.shard)?.process.platform.clock.after(0, () => void call(replica, locate));
  }
}
