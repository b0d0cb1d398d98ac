import type { PubSubHub } from "../pubsub/hub.ts";
import type { ServerContext } from "../server/context.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Leadership } from "./leadership.ts";

/** The server state that the Sentinel command handlers use. */
export interface SentinelHost {
  readonly server: ServerContext;
  readonly name: string;
  readonly downMs: number;
  readonly view: ClusterView;
  readonly leadership: Leadership;
  /** Delivers Sentinel events to subscribers. */
  readonly hub: PubSubHub;
  /** Number of connected clients. */
  readonly clients: number;
  /** Records that a client at this address has asked for the master. */
  recordClientHost(remoteAddress: string): void;
}
