/** The entry point `kvorum/server` of the package: nodes and clusters that run in the calling process. */
import { type Logger, silentLogger } from "../platform/logger.ts";
import type { Platform } from "../platform/platform.ts";
import { EmbeddedNode } from "./embedded/embedded-node.ts";
import type { NodeOptions, PolicyOptions } from "./embedded/options.ts";
import { type Node, startNode as startConfiguredNode } from "./node.ts";
import type { NodeConfig } from "./node-config.ts";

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
  options?: NodeOptions & PolicyOptions<Policy>,
): Promise<EmbeddedNode>;
/** Starts a node from a complete internal configuration, as in earlier releases. Resolves when it listens. */
export function startNode(config: NodeConfig, logger: Logger, platform?: Platform): Promise<Node>;
export async function startNode(
  given: NodeOptions | NodeConfig = {},
  logger?: Logger,
  platform?: Platform,
): Promise<Node> {
  if (isNodeConfig(given)) return startConfiguredNode(given, logger ?? silentLogger, platform);
  return EmbeddedNode.start(logger === undefined ? given : { ...given, logger });
}

function isNodeConfig(given: unknown): given is NodeConfig {
  return typeof given === "object" && given !== null && "server" in given && "place" in given;
}
