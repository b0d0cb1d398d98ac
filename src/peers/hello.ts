import { isHex, nodeIdPattern } from "../base/node-id.ts";
import { engineVersionMax, previousRelease } from "../engine/version.ts";
import { type Channel, channels } from "./channel.ts";
import { isAddress } from "./member-metadata.ts";

/**
 * The handshake version. It must stay 1, because nodes reject peers with any other value. Everything after
 * the handshake is negotiated through fields of `Hello`.
 */
export const protocolVersion = 1;

/** The fields that release 0.6.0 needs in a greeting before it uses the protocol that README.md describes. */
const capabilities = { frameFormat: 2, relay: 2, liveness: true, twoProofs: true, duplex: true } as const;

/** The fields of a greeting that depend only on the release. */
export const releaseFields: Pick<Hello, "protocol" | "engineVersion"> = {
  protocol: protocolVersion,
  engineVersion: engineVersionMax,
  ...capabilities,
};

/**
 * What a connection is for: a message channel, a single request and reply ("ask"), or a stream of bytes
 * between members of any two shards ("tunnel").
 */
export type Purpose = Channel | "ask" | "tunnel";

/** The first message that each side sends in the peer handshake. */
export interface Hello {
  readonly protocol: number;
  /** The cluster ID as 32 hexadecimal digits; empty if the node has no cluster yet. */
  readonly cluster: string;
  /** The node's Raft group among the shards of its cluster; absent for the first shard. */
  readonly group?: number;
  readonly id: string;
  /** Identifies the node's data directory (16 hexadecimal digits). */
  readonly incarnation: string;
  /** How many times the node has started with this data directory. */
  readonly boot: number;
  /**
   * Unique ID of the process. Two processes that have different IDs but the same `incarnation` and `boot` are
   * running on copies of the same data directory.
   */
  readonly run: string;
  readonly purpose: Purpose;
  /** For a tunnel, the name of the service that it connects to. */
  readonly service?: string;
  /** HOST:PORT on which the node accepts peer connections. */
  readonly peer: string;
  /** HOST:PORT on which the node accepts client connections. */
  readonly client: string;
  /** HOST:PORT for Redis Cluster clients, if the node has a separate port for them. */
  readonly clusterClient?: string;
  /** HOST:PORT of the etcd API, if enabled. */
  readonly etcd?: string;
  /** HOST:PORT of the Redis Sentinel API, if enabled. */
  readonly sentinel?: string;
  /** HOST:PORT of the HTTP server (dashboard and monitoring), if enabled. */
  readonly http?: string;
  /** Set if the node runs with `fsync: interval`. */
  readonly syncsLate?: true;
  /** The highest engine version that the node supports. */
  readonly engineVersion: number;
  /** The node's `engine-version-max`, above which no leader may raise the engine version. */
  readonly engineVersionHold?: number;
  /** A random value unique to this connection, so that an authentication proof cannot be replayed. */
  readonly nonce: string;
}

/** Returns why the sender of this Hello is too old for this node, or undefined if it is not. */
export function releaseRefusalOf({ id, engineVersion, engineVersionHold }: Hello): string | undefined {
  const { name, engineVersion: versionMin } = previousRelease;
  const remedy = `upgrade through ${name}, or stop all members before you upgrade them`;
  if (engineVersion < versionMin) return `${id} runs a release before ${name}: ${remedy}`;
  if (engineVersionHold === undefined || engineVersionHold >= versionMin) return undefined;
  return `${id} holds the engine version below ${versionMin}: remove its engine-version-max and ${remedy}`;
}

/**
 * Parses a Hello message. Returns undefined if it is invalid, or only `protocol` if its version is different.
 */
export function parseHello(json: string): Hello | { readonly protocol: number } | undefined {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  const hello = value as Record<string, unknown>;
  if (!Number.isSafeInteger(hello.protocol)) return undefined;
  if (hello.protocol !== protocolVersion) return { protocol: hello.protocol as number };
  // The first release states no engine version. Neither does a supervisor up to 0.6.0, but it has `twoProofs`.
  hello.engineVersion ??= hello.twoProofs ? previousRelease.engineVersion : 1;
  return isHello(hello) ? hello : undefined;
}

function isHello(value: Record<string, unknown>): value is Record<string, unknown> & Hello {
  const { cluster, id, incarnation, boot, run, purpose, peer, client, nonce } = value;
  const { etcd, sentinel, http, syncsLate, engineVersion } = value;
  return (
    (cluster === "" || isHex(cluster, 32)) &&
    typeof id === "string" &&
    nodeIdPattern.test(id) &&
    isHex(incarnation, 16) &&
    Number.isSafeInteger(boot) &&
    isHex(run, 16) &&
    (value.group === undefined || Number.isSafeInteger(value.group)) &&
    (purpose === "ask" || purpose === "tunnel" || channels.includes(purpose as Channel)) &&
    isAddress(peer) &&
    isAddress(client) &&
    (value.clusterClient === undefined || isAddress(value.clusterClient)) &&
    (etcd === undefined || isAddress(etcd)) &&
    (sentinel === undefined || isAddress(sentinel)) &&
    (http === undefined || isAddress(http)) &&
    (syncsLate === undefined || syncsLate === true) &&
    Number.isSafeInteger(engineVersion) &&
    (value.engineVersionHold === undefined || Number.isSafeInteger(value.engineVersionHold)) &&
    isHex(nonce, 32)
  );
}
