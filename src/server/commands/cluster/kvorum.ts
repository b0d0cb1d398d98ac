import { formatAddress, parseAddress } from "../../../base/address.ts";
import { KvorumError } from "../../../base/errors.ts";
import { nodeIdExpected, nodeIdPattern } from "../../../base/node-id.ts";
import { encodeMemberMetadata, peerPortFor } from "../../../peers/member-metadata.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { NodeStatus } from "../../../raft/raw-node.ts";
import type { Administration } from "../../../replica/contract.ts";
import { leaderAddress } from "../../cluster/node-status.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import { errorOf, syntaxError } from "../parsing.ts";
import { status } from "./status.ts";

/**
 * KVORUM: inspects and changes membership and leadership. Only the leader makes changes; other members reply
 * NOT_LEADER leader=HOST:PORT.
 */
export const kvorumHandlers: Readonly<Record<string, LocalHandler>> = {
  "kvorum|status": status,
  "kvorum|add": add,
  "kvorum|remove": remove,
  "kvorum|promote": promote,
  "kvorum|transfer": transfer,
};

const aloneInMemory = "ERR this node was started with --memory: it has no other members, and takes none";
/** The highest client port for KVORUM ADD. Earlier releases use the client port + 10000 as the peer port. */
const clientPortMax = 55_535;

/**
 * KVORUM ADD id host:port [LEARNER]: registers a member in advance. The first node that joins with this ID
 * becomes that member.
 */
function add(connection: ClientContext, args: Arguments): void {
  const { out } = connection;
  const [id, client] = [args.text(2), parseAddress(args.text(3))];
  const isLearner = args.count === 5 && args.is(4, "learner");
  if (args.count > 5 || (args.count === 5 && !isLearner)) out.error(syntaxError);
  else if (!nodeIdPattern.test(id)) out.error(`ERR the id of a member is ${nodeIdExpected}`);
  else if (client === undefined) out.error("ERR expected where its clients connect, as HOST:PORT");
  else if (client.port > clientPortMax || client.port === 0)
    out.error(`ERR a port from 1 to ${clientPortMax} is expected`);
  else {
    const peer = { ...client, port: peerPortFor(client.port) };
    const about = encodeMemberMetadata({
      peer: formatAddress(peer),
      client: formatAddress(client),
      incarnation: "",
      ...(isLearner ? {} : { wantsVote: true as const }),
    });
    administer(connection, (admin) => admin.changeMembers({ type: "addLearner", id, about }));
  }
}

/**
 * KVORUM REMOVE id. A leader asked to remove itself transfers leadership and replies NOT_LEADER, so that the
 * client retries at the new leader.
 */
function remove(connection: ClientContext, args: Arguments): void {
  const id = args.text(2);
  const { replica, parts } = connection.server;
  const isLeaderItself = id === parts.nodeId && replica.status?.role === "leader";
  administer(connection, async (admin) => {
    if (await connection.server.shards?.controller.releaseMachine(id)) return;
    if (isLeaderItself && votersIn(replica.status!) > 1) {
      await admin.transferLeadership();
      throw new KvorumError("NOT_LEADER", `leader=${replica.status?.leaderId ?? ""}`);
    }
    await admin.changeMembers({ type: "remove", id });
  });
}

/** KVORUM PROMOTE id */
function promote(connection: ClientContext, args: Arguments): void {
  const id = args.text(2);
  const { replica } = connection.server;
  if (replica.persistence?.fsync === "interval") {
    connection.out.error(
      "ERR this node runs with fsync interval, which is unsafe with more than one voter: restart it with --fsync always, then promote",
    );
    return;
  }
  administer(connection, (admin) => admin.changeMembers({ type: "promote", id }));
}

/** KVORUM TRANSFER [id] */
function transfer(connection: ClientContext, args: Arguments): void {
  const to = args.count > 2 ? args.text(2) : undefined;
  if (args.count > 3) connection.out.error(syntaxError);
  else if (to !== undefined && to === connection.server.replica.status?.leaderId) connection.out.ok();
  else administer(connection, (admin) => admin.transferLeadership(to));
}

/** Executes a membership or leadership change, and replies when it is done. Only this client waits. */
function administer(connection: ClientContext, work: (admin: Administration) => Promise<void>): void {
  const { out, server } = connection;
  const { administration } = server.replica;
  if (administration === undefined) {
    out.error(aloneInMemory);
    return;
  }
  connection.late.when(work(administration), (failure) => {
    if (failure === undefined) out.ok();
    else out.error(errorReplyOf(failure, connection));
  });
}

/**
 * The error reply for a failed change. NOT_LEADER names the leader's address, since clients do not know
 * member IDs.
 */
function errorReplyOf(failure: Error, { server, state }: ClientContext): string {
  if (!(failure instanceof KvorumError) || failure.code !== "NOT_LEADER") return errorOf(failure);
  const leader = leaderAddress(server, state.port);
  return leader === "" ? "CLUSTERDOWN no leader is known, try again" : `NOT_LEADER leader=${leader}`;
}

function votersIn({ configuration }: NodeStatus): number {
  return configuration.members.filter(({ isVoter }) => isVoter).length;
}
