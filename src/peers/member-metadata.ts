import { ephemeralPortsStart, parseAddress } from "../base/address.ts";
import { isHex } from "../base/node-id.ts";

const peerPortAbove = 10_000;
/** Not a round number, so that it rarely leads to a port that was chosen for another node or shard. */
const clusterClientPortAbove = 5_555;
const stepDown = 19_000;

/**
 * The default peer port: the client port plus 10000. It is lowered in steps of 19000 until it is below the
 * ephemeral port range, which outgoing connections use.
 */
export function peerPortFor(clientPort: number): number {
  return belowEphemeralPorts(clientPort + peerPortAbove);
}

/** The default port for Redis Cluster clients: the client port plus 5555, lowered like the peer port. */
export function clusterClientPortFor(clientPort: number): number {
  return belowEphemeralPorts(clientPort + clusterClientPortAbove);
}

function belowEphemeralPorts(wanted: number): number {
  let port = wanted;
  while (port >= ephemeralPortsStart) port -= stepDown;
  return port;
}

/**
 * Returns the default peer port of earlier releases: the client port plus 10000. Returns undefined if that
 * equals the current default or is not a valid port.
 */
export function formerPeerPortFor(clientPort: number): number | undefined {
  const port = clientPort + peerPortAbove;
  return port < ephemeralPortsStart || port > 65_535 ? undefined : port;
}

/** The advertised addresses of a node, each as HOST:PORT. */
export interface AdvertisedAddresses {
  /** Address for other cluster members. */
  readonly peer: string;
  readonly client: string;
  /** Address for Redis Cluster clients, if the node has a separate one. */
  readonly clusterClient?: string;
  /** Address of the etcd API, if enabled. */
  readonly etcd?: string;
  /** Address of the Redis Sentinel API, if enabled. */
  readonly sentinel?: string;
  /** Address of the HTTP server (dashboard and monitoring), if enabled. */
  readonly http?: string;
}

/**
 * A member's metadata in the Raft configuration. It is opaque to the Raft core; nodes use it to reach each
 * other.
 */
export interface MemberMetadata extends AdvertisedAddresses {
  /**
   * Identifies the member's data directory (16 hexadecimal digits). A node with a different directory counts
   * as a different member, which has cast no votes. Empty if the node has not joined yet.
   */
  readonly incarnation: string;
  /** Set on a learner that should be promoted to voter once it has caught up. */
  readonly wantsVote?: true;
  /** Set on a learner that copies the data for the split with this number. Clients are not told of it. */
  readonly split?: number;
  /** The member ID that etcd's MemberAdd has returned for this member (16 hexadecimal digits). */
  readonly etcdId?: string | undefined;
}

/** Encodes member metadata as JSON, so that operators can read it in a log dump. */
export function encodeMemberMetadata(about: MemberMetadata): string {
  const { peer, client, clusterClient, etcd, sentinel, http, incarnation, wantsVote, split, etcdId } = about;
  return JSON.stringify({
    peer,
    client,
    ...(clusterClient && { clusterClient }),
    ...(etcd && { etcd }),
    ...(sentinel && { sentinel }),
    ...(http && { http }),
    incarnation,
    ...(wantsVote && { wantsVote }),
    ...(split && { split }),
    ...(etcdId && { etcdId }),
  });
}

/**
 * Decodes member metadata. Returns undefined if it is invalid or empty, as it is for a node that has always
 * run alone.
 */
export function decodeMemberMetadata(text: string): MemberMetadata | undefined {
  if (text === "") return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return isMemberMetadata(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function isMemberMetadata(value: unknown): value is MemberMetadata {
  if (typeof value !== "object" || value === null) return false;
  const { peer, client, clusterClient, etcd, sentinel, http, incarnation, wantsVote, split, etcdId } =
    value as Record<string, unknown>;
  return (
    isAddress(peer) &&
    isAddress(client) &&
    (clusterClient === undefined || isAddress(clusterClient)) &&
    (etcd === undefined || isAddress(etcd)) &&
    (sentinel === undefined || isAddress(sentinel)) &&
    (http === undefined || isAddress(http)) &&
    typeof incarnation === "string" &&
    /^([0-9a-f]{16})?$/.test(incarnation) &&
    (etcdId === undefined || isHex(etcdId, 16)) &&
    (split === undefined || Number.isSafeInteger(split)) &&
    (wantsVote === undefined || wantsVote === true)
  );
}

export function isAddress(value: unknown): value is string {
  return typeof value === "string" && value.length <= 300 && parseAddress(value) !== undefined;
}
