import { formatAddress, parseAddress } from "../../../base/address.ts";
import { KvorumError } from "../../../base/errors.ts";
import type { Alarm } from "../../../base/health.ts";
import { nodeIdExpected, nodeIdPattern } from "../../../base/node-id.ts";
import { version } from "../../../base/version.ts";
import { engineVersionMax } from "../../../engine/version.ts";
import { decodeMemberMetadata, encodeMemberMetadata, peerPortFor } from "../../../peers/member-metadata.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Member } from "../../../raft/configuration.ts";
import type { NodeStatus } from "../../../raft/raw-node.ts";
import type { Administration } from "../../../replica/contract.ts";
import { leaderAddress, roleOf } from "../../cluster/node-status.ts";
import { unreadiness } from "../../cluster/readiness.ts";
import type { PortRules } from "../../connection/client-state.ts";
import type { ClientContext, HealthView, LocalHandler } from "../../context.ts";
import { errorOf, syntaxError } from "../parsing.ts";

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
/** Duration of one Raft tick. */
const tickMs = 10;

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

/** KVORUM STATUS [NOTIFY]: returns the node's status as a map, in which `alarms` and `members` are lists of maps. */
function status({ out, server, state: client }: ClientContext, args: Arguments): void {
  if (args.count > 3 || (args.count === 3 && !args.is(2, "notify"))) {
    out.error("ERR syntax error");
    return;
  }
  client.followsTopology ||= args.count === 3;
  const { replica, parts } = server;
  const { persistence, administration, availability } = replica;
  const state = replica.status;
  const members = state?.configuration.members ?? [];
  const fields: [string, string | number][] = [
    ["id", parts.nodeId],
    ["client", server.address],
    ["cluster", parts.clusterId()],
    ["version", version],
    ["engine_version", replica.store.version],
    ["role", roleOf(server)],
    ["state", availability.growthError ?? "ok"],
    ["term", state?.term ?? 0],
    ["leader", state === undefined ? "" : (state.leaderId ?? "")],
    ["commit", state?.commitIndex ?? 0],
    ["applied", replica.appliedIndex ?? 0],
    ["last", state?.lastIndex ?? 0],
    ["write_quorum", administration?.writeQuorum ?? 1],
    ["disk", persistence?.diskState ?? "none"],
    ["fsync", persistence?.fsync ?? "never"],
    ["log_bytes", persistence?.logBytes ?? 0],
    ["recoverable_from_ms", persistence?.recoverableFromMs ?? 0],
    ["data_bytes", replica.store.residentBytes],
    ["state_check_alarm", persistence?.stateCheck.alarm ?? "none"],
    ["state_check_index", persistence?.stateCheck.passedIndex ?? 0],
    ["state_repairs", persistence?.stateCheck.repairs ?? 0],
    ["paused_ms", Math.round(replica.pauses?.recentMs ?? 0)],
    ["not_ready", unreadiness(server)],
  ];
  const { isSharded, ownership } = replica.store.shard;
  if (isSharded)
    fields.push(
      ["shard", ownership.shard],
      ["slots", `${ownership.first}-${ownership.last}`],
      // JSON, in the format of `ShardInfo`.
      ["shards", JSON.stringify(server.shards?.directory.map ?? [])],
    );
  if (ownership.merged !== undefined) fields.push(["merged", Object.keys(ownership.merged).join()]);
  const hold = server.settings.engineVersionHold;
  // A maximum that this release cannot exceed has no effect, and is not reported.
  if (hold > 0 && hold < engineVersionMax) fields.push(["engine_version_max", hold]);
  if (server.settings.redirect === "moved") fields.push(["redirect", "moved"]);
  if (server.clusterClients.isPortRecommended) fields.push(["needs_cluster_port", 1]);
  if (server.settings.shards > 0) fields.push(["notify", Number(client.followsTopology)]);
  if (client.port.isForClusterClients) fields.push(["plain_port", (server.settings.announce || server).port]);
  out.map(fields.length + 2);
  for (const [name, value] of fields) writeField(out, name, value);
  out.bulkText("members");
  out.array(members.length);
  const lags = administration?.lags ?? new Map();
  for (const member of members)
    writeMember(out, member, client.port, state!, lags.get(member.id), parts.health);
  writeAlarms(out, parts.health?.alarmsOf(parts.nodeId));
}

function writeMember(
  out: ReplyWriter,
  { id, isVoter, about }: Member,
  { isPublished }: PortRules,
  { peers }: NodeStatus,
  lag: { readonly entries: number; readonly bytes: number; readonly ms: number } | undefined,
  health: HealthView | undefined,
): void {
  const known = decodeMemberMetadata(about);
  const peer = peers.find((one) => one.id === id);
  const fields: [string, string | number][] = [
    ["id", id],
    ["kind", isVoter ? "voter" : "learner"],
    ["client", (isPublished ? known?.clusterClient : undefined) ?? known?.client ?? ""],
    ["peer", known?.peer ?? ""],
    ["awaited", known?.incarnation === "" ? 1 : 0],
  ];
  if (known?.split !== undefined) fields.push(["split", known.split]);
  // Only the leader knows the replication progress of the others.
  if (peer !== undefined) fields.push(["heard_ms", peer.ticksSinceHeard * tickMs]);
  if (peer !== undefined && lag !== undefined)
    fields.push(
      ["match", peer.match],
      ["progress", peer.state],
      ["lag_entries", lag.entries],
      ["lag_bytes", lag.bytes],
      ["lag_ms", lag.ms],
    );
  if (health !== undefined) fields.push(["connected", Number(health.isConnected(id))]);
  out.map(fields.length + 1);
  for (const [name, value] of fields) writeField(out, name, value);
  writeAlarms(out, health?.alarmsOf(id));
}

function writeAlarms(out: ReplyWriter, alarms: readonly Alarm[] = []): void {
  out.bulkText("alarms");
  out.array(alarms.length);
  for (const alarm of alarms) {
    out.map(3);
    for (const name of ["severity", "summary", "detail"] as const) writeField(out, name, alarm[name]);
  }
}

function writeField(out: ReplyWriter, name: string, value: string | number): void {
  out.bulkText(name);
  if (typeof value === "number") out.integer(value);
  else out.bulkText(value);
}

function votersIn({ configuration }: NodeStatus): number {
  return configuration.members.filter(({ isVoter }) => isVoter).length;
}
