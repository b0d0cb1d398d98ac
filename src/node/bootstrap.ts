import { type Address, formatAddress } from "../base/address.ts";
import type { Binding, Founder } from "../log/directory/identity.ts";
import type { Hello } from "../peers/hello.ts";
import {
  type AdvertisedAddresses,
  decodeMemberMetadata,
  encodeMemberMetadata,
} from "../peers/member-metadata.ts";
import type { PeerRequest, ReceivedReply } from "../peers/requests.ts";
import type { Clock } from "../platform/clock.ts";
import type { Logger } from "../platform/logger.ts";
import type { Random } from "../platform/random.ts";
import { poll } from "../platform/retry.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { NodeId } from "../raft/types.ts";

export interface BootstrapParts {
  readonly id: NodeId;
  readonly incarnation: string;
  /** Returns the addresses at which members and clients reach this node. */
  readonly addresses: () => AdvertisedAddresses;
  /** The initial members, including this node, with their peer addresses. */
  readonly listed: ReadonlyMap<NodeId, Address>;
  readonly ask: (address: Address, request: PeerRequest) => Promise<ReceivedReply>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns false once the node is stopping. */
  readonly isWanted: () => boolean;
}

/** A node's response to the peer request "who", which asks what it knows about its cluster. */
export interface Who {
  /** The --cluster list of a node that does not belong to a cluster yet. */
  readonly listed?: string;
  /** The seed of the function that hashes keys. All members of a cluster use the same seed. */
  readonly hashKey?: readonly [number, number];
  /** The initial members of the node's cluster. */
  readonly founders?: readonly Founder[];
  /** The members as of the last entry that the node has applied. */
  readonly members?: Configuration["members"];
  /** The log index of the entry that established `members`. */
  readonly membersIndex?: number;
  /** The Raft group of `members`. It differs from that of the handshake if the node has founded a shard since. */
  readonly group?: number | undefined;
}

/**
 * Thrown when the cluster already exists and this node's data directory is not one of its initial members.
 * The node has to join it at `address`.
 */
export class ClusterExistsError extends Error {
  readonly address: Address;

  constructor(address: Address) {
    super("the cluster is already there");
    this.address = address;
  }
}

/** Missing members are polled at an interval that doubles from the first of these values to the second. */
const pollMsMin = 10;
const pollMsMax = 200;

/**
 * Bootstraps a cluster: on the first start, the members agree on the list of initial members. Each member
 * polls all others until one of the following happens:
 *
 *   all have replied, and this node has the lowest id     it creates the list, with each member's incarnation
 *   another member has the list, and this node is on it   it adopts the list
 *   another member has a list without this node           ClusterExistsError: this directory is new and has to join
 *
 * There can be only one list, because only the member with the lowest id creates it, and writes it to disk
 * before others see it. An incarnation is the random ID of a member's data directory.
 */
export async function bootstrap(parts: BootstrapParts): Promise<Binding> {
  const { listed, clock, logger, isWanted } = parts;
  let lastLogged = "";
  const found = await poll(clock, { backoff: { minMs: pollMsMin, maxMs: pollMsMax }, isWanted }, async () => {
    const others = [...listed].filter(([id]) => id !== parts.id);
    const results = await untilDecisive(others.map(([id, address]) => askMember(parts, id, address)));
    const withList = results.find(hasList);
    if (withList !== undefined) return bindingOf(parts, withList);
    const missing = results.flatMap(({ problem }) => problem ?? []);
    if (missing.length === 0 && isLowest(parts)) return createBinding(parts, results);
    const text = missing.join("; ");
    if (text !== lastLogged && text !== "") logger.info(`waiting for the first members: ${text}`);
    lastLogged = text;
    return undefined;
  });
  if (found !== undefined) return found;
  throw new Error("the node was stopped while it waited for the first members");
}

/** Formats the --cluster list in a fixed order, so that members can compare their lists. */
export function listText(listed: ReadonlyMap<NodeId, Address>): string {
  return [...listed]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, address]) => `${id}=${formatAddress(address)}`)
    .join(",");
}

interface PollResult {
  readonly id: NodeId;
  readonly address: Address;
  readonly hello?: Hello;
  readonly who?: Who;
  /** Why the poll failed: the member is unreachable, or has an unexpected ID or --cluster list. */
  readonly problem?: string;
}

async function askMember(parts: BootstrapParts, id: NodeId, address: Address): Promise<PollResult> {
  try {
    const { from, answer } = await parts.ask(address, { type: "who" });
    const who = answer as Who;
    const own = listText(parts.listed);
    if (from.id !== id)
      return { id, address, problem: `${from.id} answers at ${formatAddress(address)}, not ${id}` };
    if (who.founders === undefined && who.listed !== own)
      return {
        id,
        address,
        problem: `${id} was started with --cluster ${who.listed ?? "(none)"}, this one with ${own}`,
      };
    return { id, address, hello: from, who };
  } catch (error) {
    return { id, address, problem: `${id} (${error instanceof Error ? error.message : String(error)})` };
  }
}

/** Resolves with all results, or with the first that has the list, so that an unreachable member delays nothing then. */
function untilDecisive(polls: readonly Promise<PollResult>[]): Promise<PollResult[]> {
  const all = Promise.all(polls);
  return Promise.race([all, ...polls.map((one) => one.then((result) => (hasList(result) ? [result] : all)))]);
}

/** The answer of a member that already belongs to a cluster. */
type ListResult = PollResult & { readonly hello: Hello; readonly who: Required<Pick<Who, "founders">> };

function hasList(result: PollResult): result is ListResult {
  return result.who?.founders !== undefined && result.hello?.cluster !== "";
}

function bindingOf(parts: BootstrapParts, { address, hello, who }: ListResult): Binding {
  const own = who.founders.find(({ id }) => id === parts.id);
  if (own === undefined || decodeMemberMetadata(own.about)?.incarnation !== parts.incarnation)
    throw new ClusterExistsError(address);
  return { clusterId: hello.cluster, hashKey: who.hashKey!, founders: who.founders };
}

function isLowest({ id, listed }: BootstrapParts): boolean {
  return [...listed.keys()].every((other) => id <= other);
}

function createBinding(
  { id, incarnation, addresses, random }: BootstrapParts,
  responses: readonly PollResult[],
): Binding {
  const peerMetadata = responses.map(({ hello }) => ({ ...hello! }));
  const founders = [{ id, incarnation, ...addresses() }, ...peerMetadata]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map((one) => ({ id: one.id, about: encodeMemberMetadata(one) }));
  const hashKey = [random.uint32() | 0, random.uint32() | 0] as const;
  return { clusterId: random.bytes(16).toString("hex"), hashKey, founders };
}
