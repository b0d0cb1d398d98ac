import { type Address, formatAddress, parseAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { encodeMemberMetadata } from "../../peers/member-metadata.ts";
import { isEncrypted } from "../../platform/net/tls-port.ts";
import type { Random } from "../../platform/random.ts";
import type { Change } from "../../raft/configuration.ts";
import type { MemberChanges } from "../../replica/contract.ts";
import { type MemberInfo, topologyOf } from "../../server/cluster/topology.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Call, Method } from "../calls/call.ts";
import { noPermissions } from "../calls/permissions.ts";
import { codes, EtcdError } from "../calls/status.ts";
import { memberIdOf } from "../identity.ts";
import type { Draft } from "../messages/schema.ts";
import { type Answering, forAllUsers, unary } from "./unary.ts";

export interface Changing extends Answering {
  /** The interface for membership and leadership changes; undefined during startup and with --memory. */
  readonly changes: MemberChanges | undefined;
}

/** The Cluster service: lists and changes members. */
export function clusterService(
  host: Changing,
  server: ServerContext,
  ownAddress: () => Address | undefined,
  random: Random,
): Readonly<Record<string, Method>> {
  const hasPeerTls = (): boolean => server.settings.tlsCluster === "yes";
  const members = (): readonly MemberInfo[] => {
    const { self, members: all = [] } = topologyOf(server) ?? {};
    // A node that has always been standalone has no etcd address in the membership, so use the one that it
    // serves on.
    return all.map((member) => (member === self ? { ...member, etcd: member.etcd ?? ownAddress() } : member));
  };
  const list = (call: Call): Draft<"Member">[] =>
    members().map((member) => memberOf(member, call, hasPeerTls()));
  const named = (id: bigint): MemberInfo => {
    const member = members().find((each) => memberIdOf(each) === id);
    if (member === undefined) throw new EtcdError(codes.notFound, "etcdserver: member not found");
    return member;
  };
  return {
    MemberList: forAllUsers(host, "MemberListRequest", "MemberListResponse", async (_, call) => ({
      revision: 0,
      response: { members: list(call) },
    })),
    MemberAdd: unary(host, "MemberAddRequest", "MemberAddResponse", async ({ peerURLs, isLearner }, call) => {
      const peer = addressIn(peerURLs[0] ?? "");
      if (members().some((member) => member.peer?.host === peer.host && member.peer.port === peer.port))
        throw peerExists;
      const id = freeId(members().map((member) => member.id));
      const about = encodeMemberMetadata({
        peer: formatAddress(peer),
        client: formatAddress(clientOf(peer)),
        incarnation: "",
        etcdId: random.bytes(8).toString("hex"),
        ...(isLearner ? {} : { wantsVote: true as const }),
      });
      await change(host, { type: "addLearner", id, about });
      const known = list(call);
      return { revision: 0, response: { member: known.find(({ name }) => name === id), members: known } };
    }),
    MemberRemove: unary(host, "MemberRemoveRequest", "MemberRemoveResponse", async ({ ID }, call) => {
      await change(host, { type: "remove", id: named(ID).id });
      return { revision: 0, response: { members: list(call) } };
    }),
    MemberUpdate: unary(
      host,
      "MemberUpdateRequest",
      "MemberUpdateResponse",
      async ({ ID, peerURLs }, call) => {
        const { peerURLs: own } = memberOf(named(ID), call, hasPeerTls());
        if (String(own) !== String(peerURLs)) throw cannotUpdateUrls;
        return { revision: 0, response: { members: list(call) } };
      },
    ),
    MemberPromote: unary(host, "MemberPromoteRequest", "MemberPromoteResponse", async ({ ID }, call) => {
      const { id, isVoter } = named(ID);
      if (isVoter) throw notLearner;
      await change(host, { type: "promote", id });
      return { revision: 0, response: { members: list(call) } };
    }),
  };
}

/**
 * Builds an etcd Member message. Its client URLs use https if the caller's connection uses TLS. An
 * unauthenticated caller gets only the client URLs.
 */
function memberOf(member: MemberInfo, { client, pass }: Call, hasPeerTls: boolean): Draft<"Member"> {
  const { id, isVoter, etcd, peer } = member;
  const clientURLs = urlsOf(etcd, isEncrypted(client.stream!));
  if (pass.permissions === noPermissions) return { clientURLs };
  return {
    ID: memberIdOf(member),
    name: id,
    isLearner: !isVoter,
    peerURLs: urlsOf(peer, hasPeerTls),
    clientURLs,
  };
}

function urlsOf(address: Address | undefined, hasTls: boolean): string[] {
  return address === undefined ? [] : [`${hasTls ? "https" : "http"}://${formatAddress(address)}`];
}

/**
 * Returns the interface for membership and leadership changes, which may be requested on any member. Throws
 * EtcdError during startup and with --memory.
 */
export function changesOf({ changes }: Changing): MemberChanges {
  if (changes !== undefined) return changes;
  throw new EtcdError(codes.failedPrecondition, "etcdserver: a node in memory has no other members");
}

async function change(host: Changing, wanted: Change): Promise<void> {
  try {
    await changesOf(host).changeMembers(wanted);
  } catch (error) {
    if (error instanceof KvorumError && error.code === "BUSY" && wanted.type === "promote") throw notReady;
    throw error;
  }
}

function addressIn(url: string): Address {
  const address = parseAddress(url.replace(/^https?:\/\//, "").replace(/\/$/, ""));
  if (address !== undefined) return address;
  throw new EtcdError(codes.invalidArgument, "etcdserver: given member URLs are invalid");
}

/**
 * Guesses a new member's client address from its peer address. The member reports the real one when it joins.
 */
function clientOf({ host, port }: Address): Address {
  return { host, port: port > peerPortOffset ? port - peerPortOffset : port };
}

/** Returns the first unused node ID among n1, n2 and so on. */
function freeId(taken: readonly string[]): string {
  let number = 1;
  while (taken.includes(`n${number}`)) number++;
  return `n${number}`;
}

const peerPortOffset = 10_000;
const cannotUpdateUrls = new EtcdError(
  codes.failedPrecondition,
  "etcdserver: members advertise their own addresses: start this one with --peer-announce",
);
const peerExists = new EtcdError(codes.failedPrecondition, "etcdserver: Peer URLs already exists");
const notLearner = new EtcdError(codes.failedPrecondition, "etcdserver: can only promote a learner member");
const notReady = new EtcdError(
  codes.failedPrecondition,
  "etcdserver: can only promote a learner member which is in sync with leader",
);
