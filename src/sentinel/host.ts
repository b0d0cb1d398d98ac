import type { MessageHub } from "../pubsub/hub.ts";
import type { ServerContext } from "../server/context.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Leadership } from "./leadership.ts";

/** What the commands of the Sentinel port see. */
export interface SentinelHost {
  readonly server: ServerContext;
  readonly name: string;
  readonly downMs: number;
  readonly view: ClusterView;
  readonly leadership: Leadership;
  /** Takes events to their subscribers. */
  readonly hub: MessageHub;
  /** Number of connected clients. */
  readonly clients: number;
  /** A client wants to reach the master. */
  noteAsker(remoteAddress: string): void;
}
