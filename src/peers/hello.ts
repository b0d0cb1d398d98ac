import { isHex, nodeIdPattern } from "../base/node-id.ts";
import { type Channel, channels } from "./channel.ts";
import { isAddress } from "./member-metadata.ts";

/**
 * The handshake version. It must stay 1, because nodes reject peers with any other value. Everything after
 * the handshake is negotiated through fields of `Hello`.
 */
export const protocolVersion = 1;

/** The newest frame format that this release supports. README.md describes it. */
export const frameFormatMax = 2;

/**
 * The newest format of relayed Pub/Sub messages that this release supports. The encoding is in src/pubsub.
 */
export const relayFormatMax = 2;
/** The first relay format in which a member accepts messages that were buffered while it was disconnected. */
export const relayFormatOfHeld = 2;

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
  /** The highest engine version that the node supports. Omitted by releases that only support version 1. */
  readonly engineVersion?: number;
  /**
   * The node's `engine-version-max`, above which no leader may raise the engine version. Releases up to 0.4.0
   * ignore it, but cannot exceed it.
   */
  readonly engineVersionHold?: number;
  /** The newest frame format that the node supports. Omitted by releases that only support format 1. */
  readonly frameFormat?: number;
  /**
   * The newest format of relayed Pub/Sub messages that the node supports. Omitted by releases that do not
   * relay them.
   */
  readonly relay?: number;
  /**
   * Set if the node accepts the liveness channel, on which a member sends `busy` messages while a command
   * blocks its main thread.
   */
  readonly liveness?: true;
  /** Set if the node, as a dialer, accepts proofs of two cluster secrets and needs only one to match. */
  readonly twoProofs?: true;
  /** Set if the node, as a dialer, accepts replies on the connection that carried the request. */
  readonly duplex?: true;
  /** A random value unique to this connection, so that an authentication proof cannot be replayed. */
  readonly nonce: string;
}

/** Returns the highest engine version that the sender of this Hello supports. */
export function engineVersionSupportedBy({ engineVersion = 1 }: Hello): number {
  return engineVersion;
}

/** Returns the newest frame format that both this node and the sender of this Hello support. */
export function frameFormatWith({ frameFormat = 1 }: Hello): number {
  return Math.min(frameFormat, frameFormatMax);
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
  return isHello(hello) ? hello : undefined;
}

function isHello(value: Record<string, unknown>): value is Record<string, unknown> & Hello {
  const { cluster, id, incarnation, boot, run, purpose, peer, client, nonce } = value;
  const { etcd, sentinel, http, syncsLate, engineVersion, frameFormat, relay, liveness, twoProofs } = value;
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
    (engineVersion === undefined || Number.isSafeInteger(engineVersion)) &&
    (value.engineVersionHold === undefined || Number.isSafeInteger(value.engineVersionHold)) &&
    (frameFormat === undefined || (Number.isSafeInteger(frameFormat) && (frameFormat as number) > 0)) &&
    (relay === undefined || (Number.isSafeInteger(relay) && (relay as number) > 0)) &&
    (liveness === undefined || liveness === true) &&
    (twoProofs === undefined || twoProofs === true) &&
    (value.duplex === undefined || value.duplex === true) &&
    isHex(nonce, 32)
  );
}
