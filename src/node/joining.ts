import { type Address, formatAddress, parseAddress } from "../base/address.ts";
import type { Binding } from "../log/directory/identity.ts";
import { formerPeerPortFor, type MemberAbout, peerPortFor } from "../peers/about.ts";
import type { Answered, Question } from "../peers/asks.ts";
import { type Clock, pause } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";

export interface JoiningParts {
  /** Address of any node of the cluster: its peer port, or its client port if the peer port is the usual one. */
  readonly address: Address;
  /** This node's addresses, incarnation and wish to vote. */
  readonly about: () => MemberAbout;
  readonly ask: (address: Address, question: Question) => Promise<Answered>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** False once the node is being stopped. */
  readonly isWanted: () => boolean;
}

/** The leader's answer to a node that wants to join. Another member only names the leader. */
export interface Joined {
  readonly hashKey?: readonly [number, number];
  /** Index of the entry that made the node a member. */
  readonly joinedAt?: number;
  /** HOST:PORT of the leader's peer port. */
  readonly leader?: string;
}

const askEveryMs = 500;
/** Nothing tells a joining node the peer port of a member that has chosen its own. */
const whichAddress = " (where that member has set peer-listen or peer-announce, --join needs that address)";

/**
 * Asks a running cluster to add this node, again and again until it does. Then the node is a learner, and receives the log from
 * the leader. Only the leader can change the members; any other member names it.
 */
export async function join(parts: JoiningParts): Promise<Binding> {
  const { clock, logger, isWanted } = parts;
  let told = "";
  let addresses = placesOf(parts.address);
  while (isWanted()) {
    const problems: string[] = [];
    for (const address of addresses) {
      const outcome = await tryAt(parts, address);
      if (typeof outcome !== "string" && "clusterId" in outcome) return outcome;
      if (typeof outcome !== "string") addresses = [outcome, ...placesOf(parts.address)];
      else problems.push(outcome);
    }
    const text = problems.join("; ");
    if (text !== told && text !== "") logger.info(`not a member yet: ${text}${whichAddress}`);
    told = text;
    await pause(clock, askEveryMs);
  }
  throw new Error("the node was stopped while it waited to join a cluster");
}

/** The given address, and the peer ports that belong to it if it is a client port, as people usually give it. */
function placesOf(address: Address): Address[] {
  const ports = [address.port, peerPortFor(address.port), formerPeerPortFor(address.port)];
  return ports.filter((port) => port !== undefined).map((port) => ({ ...address, port }));
}

/** Asks one address. Returns the binding, the leader's address, or why there is neither. */
async function tryAt({ ask, about }: JoiningParts, address: Address): Promise<Binding | Address | string> {
  try {
    const { from, answer } = await ask(address, { type: "join", about: about() });
    const { hashKey, joinedAt = 0, leader } = answer as Joined;
    if (hashKey !== undefined) return { clusterId: from.cluster, hashKey, founders: [], joinedAt };
    return parseAddress(leader ?? "") ?? `${formatAddress(address)} knows no leader at the moment`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
