import type { Alarm } from "../../../base/health.ts";
import { usageFields } from "../../../base/memory/database-usage.ts";
import { version } from "../../../base/version.ts";
import { engineVersionMax } from "../../../engine/version.ts";
import { decodeMemberMetadata } from "../../../peers/member-metadata.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { ShardLocation } from "../../../protocol/shard-map.ts";
import type { Member } from "../../../raft/configuration.ts";
import { policyNameOf } from "../../../settings/database-limits.ts";
import { roleOf } from "../../cluster/node-status.ts";
import { unreadiness } from "../../cluster/readiness.ts";
import type { ClientContext } from "../../context.ts";
import { databaseUsageOf } from "../../stats/totals.ts";
import { syntaxError } from "../parsing.ts";

type Field = readonly [name: string, value: string | number];

/** Duration of one Raft tick. */
const tickMs = 10;

/** The fields of the status, and of its members, that every authenticated client may read. */
const publicFields: ReadonlySet<string> = new Set(
  "id client cluster role term leader paused_ms maxmemory_policy shard shards merged redirect plain_port split".split(
    " ",
  ),
);

/** KVORUM STATUS [NOTIFY]: returns the node's status as a map, in which `databases`, `members` and `alarms` are lists of maps. */
export function status(connection: ClientContext, args: Arguments): void {
  const { out, server, state } = connection;
  if (args.count > 3 || (args.count === 3 && !args.is(2, "notify"))) {
    out.error(syntaxError);
    return;
  }
  state.followsTopology ||= args.count === 3;
  const { health, nodeId } = server.parts;
  const members = server.replica.status?.configuration.members ?? [];
  const lags = server.replica.administration?.lags;
  writeMap(out, nodeFields(connection, server.shards?.directory.map ?? []), 3);
  const databases = databaseUsageOf(server);
  out.bulkText("databases");
  out.array(databases.length);
  for (const usage of databases) writeMap(out, [["db", usage.db], ...usageFields(usage)]);
  out.bulkText("members");
  out.array(members.length);
  for (const member of members) {
    writeMap(out, memberFields(connection, member, lags?.get(member.id)), 1);
    writeAlarms(out, health?.alarmsOf(member.id));
  }
  writeAlarms(out, health?.alarmsOf(nodeId));
}

/** Writes the public part of the status, for HELLO with TOPOLOGY. With shards, the client is then told of changes. */
export function writeTopology(connection: ClientContext): void {
  const { out, server, state } = connection;
  state.followsTopology ||= server.settings.shards > 0;
  const isPublic = ([name]: Field): boolean => publicFields.has(name);
  const members = server.replica.status?.configuration.members ?? [];
  const shards = (server.shards?.directory.map ?? []).map(({ shard, first, ticket, members }) => ({
    shard,
    first,
    ticket,
    members: members.map(({ id, isVoter, client }) => ({ id, isVoter, client, peer: "" })),
  }));
  writeMap(out, nodeFields(connection, shards).filter(isPublic), 1);
  out.bulkText("members");
  out.array(members.length);
  for (const member of members) writeMap(out, memberFields(connection, member).filter(isPublic));
}

function nodeFields({ server, state: client }: ClientContext, shards: readonly ShardLocation[]): Field[] {
  const { replica, parts } = server;
  const { persistence, administration, availability } = replica;
  const state = replica.status;
  const fields: Field[] = [
    ["id", parts.nodeId],
    ["client", server.address],
    ["cluster", parts.clusterId()],
    ["version", version],
    ["engine_version", replica.store.version],
    ["role", roleOf(server)],
    ["state", availability.clientError ?? "ok"],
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
    ["maxmemory_policy", policyNameOf(server.settings, client.db)],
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
      ["shards", JSON.stringify(shards)],
    );
  if (ownership.merged !== undefined) fields.push(["merged", Object.keys(ownership.merged).join()]);
  const hold = server.settings.engineVersionHold;
  // A maximum that this release cannot exceed has no effect, and is not reported.
  if (hold > 0 && hold < engineVersionMax) fields.push(["engine_version_max", hold]);
  if (server.settings.redirect === "moved") fields.push(["redirect", "moved"]);
  if (server.settings.shards > 0) fields.push(["notify", Number(client.followsTopology)]);
  if (client.port.isForClusterClients) fields.push(["plain_port", (server.settings.announce || server).port]);
  return fields;
}

function memberFields(
  { server, state: { port } }: ClientContext,
  { id, isVoter, about }: Member,
  lag?: { readonly entries: number; readonly bytes: number; readonly ms: number },
): Field[] {
  const { health } = server.parts;
  const known = decodeMemberMetadata(about);
  const peer = server.replica.status?.peers.find((one) => one.id === id);
  const fields: Field[] = [
    ["id", id],
    ["kind", isVoter ? "voter" : "learner"],
    ["client", (port.isPublished ? known?.clusterClient : undefined) ?? known?.client ?? ""],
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
  return fields;
}

function writeAlarms(out: ReplyWriter, alarms: readonly Alarm[] = []): void {
  out.bulkText("alarms");
  out.array(alarms.length);
  for (const alarm of alarms)
    writeMap(
      out,
      (["severity", "summary", "detail"] as const).map((name) => [name, alarm[name]]),
    );
}

/** Begins a map with `fields`. The caller writes `more` further entries. */
function writeMap(out: ReplyWriter, fields: readonly Field[], more: number = 0): void {
  out.map(fields.length + more);
  for (const [name, value] of fields) {
    out.bulkText(name);
    if (typeof value === "number") out.integer(value);
    else out.bulkText(value);
  }
}
