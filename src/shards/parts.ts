import type { PeerNetwork } from "../peers/network.ts";
import type { Random } from "../platform/random.ts";
import type { Server } from "../server/server.ts";
import type { Directory } from "./directory.ts";
import type { OwnShard } from "./own-shard.ts";
import type { ShardRequests } from "./requests.ts";

/** What the components of this module share. */
export interface ShardParts {
  readonly server: Server;
  readonly network: PeerNetwork;
  readonly random: Random;
  readonly own: OwnShard;
  readonly requests: ShardRequests;
  readonly directory: Directory;
}

/** A component with background work. */
export interface ShardTask {
  /** Set if `tick` can be skipped for a moment while clients wait for the slots of a split. */
  readonly canWait?: boolean;
  /** Set while the task needs every tick even on an idle member without shards, which otherwise ticks once a second. */
  readonly isActive?: boolean;
  /** Called every 100 ms, and soon after the replicated state of the shard has changed. */
  tick?(): void;
  close?(): void;
}
