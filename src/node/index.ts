/** The entry point `kvorum/server` of the package: nodes and clusters that run in the calling process. */
import { EmbeddedNode } from "./embedded/embedded-node.ts";
import type { NodeOptions, PolicyOptions } from "./embedded/options.ts";

export { type EmbeddedCluster, startCluster } from "./embedded/embedded-cluster.ts";
export type { EmbeddedNode } from "./embedded/embedded-node.ts";
export type { Member } from "./embedded/member.ts";
export type { ClusterOptions, NodeOptions } from "./embedded/options.ts";
export type { Node } from "./node.ts";
export type { Ending } from "./storage.ts";

/**
 * Starts a node in this process, and resolves when it serves clients. By default it listens on a free port of
 * 127.0.0.1, writes no files and logs nothing. Rejects if a setting is invalid or an address is in use.
 */
export function startNode<Policy extends string = string>(
  options: NodeOptions & PolicyOptions<Policy> = {},
): Promise<EmbeddedNode> {
  return EmbeddedNode.start(options);
}
