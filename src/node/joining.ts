import { type Address, formatAddress, parseAddress } from "../base/address.ts";
import type { Binding } from "../log/directory/identity.ts";
import { formerPeerPortFor, type MemberMetadata, peerPortFor } from "../peers/member-metadata.ts";
import type { PeerRequest, ReceivedReply } from "../peers/requests.ts";
import type { Clock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import { poll } from "../platform/retry.ts";
import { requiresAuthentication } from "./peer-guard.ts";

export interface JoiningParts {
  /** The address of any member: its peer port, or its client port if it uses the default peer port. */
  readonly address: Address;
  /** Returns this node's addresses, its incarnation (data directory ID) and whether it wants to vote. */
  readonly about: () => MemberMetadata;
  /** This node's memory limits (`encodeMemberMemory`). */
  readonly memory?: string;
  readonly ask: (address: Address, request: PeerRequest) => Promise<ReceivedReply>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns false once the node is stopping. */
  readonly isWanted: () => boolean;
}

/** The leader's response to a join request. Other members respond only with the leader's address. */
export interface Joined {
  readonly hashKey?: readonly [number, number];
  /** The log index of a committed membership that includes the node. */
  readonly joinedAt?: number;
  /** HOST:PORT of the leader's peer port. */
  readonly leader?: string;
}

const retryIntervalMs = 500;
/** Appended to the log message of a failed join, because a non-default peer port cannot be discovered. */
const peerAddressHint =
  " (where that member has set peer-listen or peer-announce, --join needs that address)";

/**
 * Asks a running cluster to add this node, and retries until it does. The node is then a learner and receives
 * the log from the leader. Only the leader can change the membership; other members redirect to it.
 */
export async function join(parts: JoiningParts): Promise<Binding> {
  const { clock, logger, isWanted } = parts;
  let lastLogged = "";
  let addresses = candidateAddresses(parts.address);
  const binding = await poll(clock, { backoff: { minMs: retryIntervalMs }, isWanted }, async () => {
    const problems: string[] = [];
    for (const address of addresses) {
      const outcome = await tryAt(parts, address);
      if (typeof outcome !== "string" && "clusterId" in outcome) return outcome;
      if (typeof outcome !== "string") addresses = [outcome, ...candidateAddresses(parts.address)];
      else problems.push(outcome);
    }
    // The other addresses were only guesses, so their errors would distract from a refusal.
    const refusal = problems.find((problem) => problem.includes(requiresAuthentication));
    const text = refusal ?? problems.join("; ");
    if (text !== lastLogged && refusal !== undefined) logger.error(`not a member yet: ${text}`);
    else if (text !== lastLogged && text !== "") logger.info(`not a member yet: ${text}${peerAddressHint}`);
    lastLogged = text;
    return undefined;
  });
  if (binding !== undefined) return binding;
  throw new Error("the node was stopped while it waited to join a cluster");
}

/**
 * Returns the addresses to try: the given one and, since users usually give a client port, the default peer
 * ports derived from it.
 */
export function candidateAddresses(address: Address): Address[] {
  const ports = [address.port, peerPortFor(address.port), formerPeerPortFor(address.port)];
  return ports.filter((port) => port !== undefined).map((port) => ({ ...address, port }));
}

/**
 * Sends the join request to one address. Returns the cluster's identity on success, the leader's address on a
 * redirect, or an error message.
 */
async function tryAt(
  { ask, about, memory }: JoiningParts,
  address: Address,
): Promise<Binding | Address | string> {
  try {
    const { from, answer } = await ask(address, { type: "join", about: about(), ...(memory && { memory }) });
    const { hashKey, joinedAt = 0, leader } = answer as Joined;
    if (hashKey !== undefined)
      return {
        clusterId: from.cluster,
        hashKey,
        founders: [],
        joinedAt,
        ...(from.group && { group: from.group }),
      };
    return parseAddress(leader ?? "") ?? `${formatAddress(address)} knows no leader at the moment`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
