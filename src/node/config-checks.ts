import { eachAddress, isLoopback, isWildcardHost } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { nodeIdPattern } from "../base/node-id.ts";
import { isS3, s3KeysMissing } from "../platform/s3/location.ts";
import { requiresPassword } from "../settings/acl-file.ts";
import type { NodeConfig } from "./node-config.ts";

/** Checks the rules that involve several settings. Returns the reasons why the node must not start. */
export function refusalsOf(config: NodeConfig): string[] {
  const { host, memory, insecure, server, sources } = config;
  const refusals: string[] = [];
  for (const name of ["data", "fsync", "backup-dir", "cluster", "join", "replica-of"] as const) {
    if (!memory || sources[name] === "default") continue;
    refusals.push(
      `${name} (${sources[name]}): memory (${sources.memory}) keeps nothing on a disk; leave one of them out`,
    );
  }
  const etcdAddresses = config.etcdListen === undefined ? [] : eachAddress(config.etcdListen);
  const plainEtcd = etcdAddresses.find((address) => address.allowsPlain && !isLoopback(address.host));
  for (const [name, at] of [
    ["listen", host],
    ["cluster-client-listen", (server.clusterClientListen || undefined)?.host],
    ["etcd-listen", (plainEtcd ?? config.etcdListen)?.host],
    ["http-listen", config.httpListen?.host],
    ["rest-listen", config.restListen?.host],
    ["sentinel-listen", config.sentinelListen?.host],
  ] as const) {
    if (at === undefined || isLoopback(at) || requiresPassword(server) || insecure) continue;
    const allowsPlain = config.tls?.plain === "yes" || (name === "etcd-listen" && plainEtcd !== undefined);
    if (config.tls?.clients === "yes" && !allowsPlain) continue;
    refusals.push(
      `${name} (${sources[name]}): ${at} can be reached from other machines; set KVORUM_REQUIREPASS, or add --insecure`,
    );
  }
  if (config.backups !== undefined && isS3(config.backups.directory) && config.backups.access === undefined)
    refusals.push(`backup-dir (${sources["backup-dir"]}): ${s3KeysMissing}`);
  if (config.backups === undefined && server.backupLogIntervalMs)
    refusals.push(
      `backup-log-interval (${sources["backup-log-interval"]}): the archive needs a destination; set backup-dir`,
    );
  if (server.redisMode === "standalone" && server.redirect === "moved")
    refusals.push(
      `redirect (${sources.redirect}): a standalone master never replies MOVED; leave out redirect or redis-mode (${sources["redis-mode"]})`,
    );
  if (server.containerBytes && server.containerBytes < limits.containerBytesMin)
    refusals.push(
      `container-memory (${sources["container-memory"]}): no node runs in ${server.containerBytes} bytes; give a size with its unit, such as 512mb`,
    );
  if (!memory) refusals.push(...clusterRefusalsOf(config));
  refusals.push(...tlsRefusalsOf(config));
  refusals.push(...quorumRefusalsOf(config));
  refusals.push(...shardRefusalsOf(config));
  return refusals;
}

/** Checks that the members of all shards can derive distinct IDs and ports from those of their machine. */
function shardRefusalsOf(config: NodeConfig): string[] {
  const { sharding, sources, id, place, port, peerListen, httpListen, etcdListen, sentinelListen } = config;
  if (sharding === undefined) return [];
  const refusal = (text: string): string[] => [`shards (${sources.shards}): ${text}`];
  if (!place.wantsVote) return refusal("a read replica belongs to one shard; leave out shards or replica-of");
  if (!nodeIdPattern.test(`${id}.${limits.shardsMax - 1}`))
    return refusal(`the number of a shard is appended to the id, so ${id} is too long`);
  const shifted = {
    listen: port,
    "peer-listen": peerListen.port,
    "cluster-client-listen": (config.server.clusterClientListen || undefined)?.port,
    "http-listen": httpListen?.port,
    "metrics-listen": config.metricsListen?.port,
    "rest-listen": config.restListen?.port,
  };
  const firsts = { ...shifted, "etcd-listen": etcdListen?.port, "sentinel-listen": sentinelListen?.port };
  const owners = new Map(Object.entries(firsts).map(([name, first]) => [first, name]));
  for (const [name, first] of Object.entries(shifted)) {
    if (first === 0) return refusal(`the ports of all shards derive from ${name}, so its port cannot be 0`);
    for (let shard = 1; first !== undefined && shard < sharding.shards; shard++) {
      const own = first + shard * sharding.portStep;
      const problem =
        own > 65_535 ? "is not a valid port" : owners.has(own) && `is used for ${owners.get(own)}`;
      if (problem)
        return refusal(
          `shard ${shard} needs port ${own} for ${name}, which ${problem}; change a port or shard-port-step`,
        );
      owners.set(own, name);
    }
  }
  return [];
}

/** Checks that the TLS settings are complete and consistent. */
function tlsRefusalsOf({ tls, server, sources }: NodeConfig): string[] {
  if (tls === undefined) {
    const modes: Readonly<Record<string, unknown>> = {
      "tls-auth-clients": server.tlsAuthClients,
      "tls-cluster": server.tlsCluster,
    };
    const given = (
      [
        "tls-key-file",
        "tls-ca-cert-file",
        "tls-auth-clients",
        "tls-plain",
        "tls-cluster",
        "tls-member-names",
        "tls-peer-cert-file",
        "tls-peer-key-file",
        "tls-peer-ca-cert-file",
      ] as const
    ).find((name) => sources[name] !== "default" && modes[name] !== "no");
    return given === undefined ? [] : [`${given} (${sources[given]}): there is no TLS without tls-cert-file`];
  }
  const refusals: string[] = [];
  if (tls.files.key === "")
    refusals.push(
      `tls-cert-file (${sources["tls-cert-file"]}): its private key is missing; set tls-key-file`,
    );
  const { cert, key, ca } = tls.peerFiles ?? {};
  if (!cert !== !key) refusals.push("tls-peer-cert-file and tls-peer-key-file: set both or neither");
  if (tls.files.ca === "" && (tls.clients !== "no" || (tls.cluster !== "no" && !ca))) {
    const name = tls.clients === "no" ? "tls-cluster" : "tls-auth-clients";
    refusals.push(
      `${name} (${sources[name]}): verifying certificates requires the CA that signed them; set tls-ca-cert-file`,
    );
  }
  return refusals;
}

/** Whether other machines can reach the peer port, and no cluster secret protects it. */
export function needsMemberTls({
  peerListen,
  place,
  insecure,
}: Pick<NodeConfig, "peerListen" | "place" | "insecure">): boolean {
  return !isLoopback(peerListen.host) && place.secret === "" && !insecure;
}

/** Checks the settings for bootstrapping or joining a cluster. */
function clusterRefusalsOf({
  id,
  fsync,
  insecure,
  place,
  host,
  peerListen,
  announce,
  peerAnnounce,
  tls,
  sources,
}: NodeConfig): string[] {
  const refusals: string[] = [];
  const { listed, join } = place;
  const given = (["cluster", "join", "replica-of"] as const).filter((name) => sources[name] !== "default");
  if (given.length > 1)
    refusals.push(
      `${given.join(" and ")}: a node can be started in only one of these ways; leave the others out`,
    );
  if (listed.size > 0 && !listed.has(id))
    refusals.push(`cluster (${sources.cluster}): ${id} is not among its members; check --id (${sources.id})`);
  if ((listed.size > 1 || (join !== undefined && place.wantsVote)) && fsync !== "always")
    refusals.push(
      `fsync (${sources.fsync}): a cluster with several voters needs fsync always; interval is only for a single voter`,
    );
  if (needsMemberTls({ peerListen, place, insecure }) && tls?.cluster !== "yes")
    refusals.push(
      `peer-listen (${sources["peer-listen"]}): ${peerListen.host} can be reached from other machines; set KVORUM_CLUSTER_SECRET, or add --insecure`,
    );
  if (place.secret === "" && place.previousSecret && !insecure)
    refusals.push(
      `cluster-secret-previous (${sources["cluster-secret-previous"]}): without cluster-secret, nodes that have no secret are accepted too; set KVORUM_CLUSTER_SECRET, or add --insecure`,
    );
  const advertised = peerAnnounce ?? listed.get(id) ?? announce;
  const isMovedDefault = sources["peer-listen"]?.startsWith("KVORUM_DEFAULT_") && isLoopback(peerListen.host);
  if ((listed.size > 1 || join !== undefined) && isMovedDefault && advertised && !isLoopback(advertised.host))
    refusals.push(
      `peer-listen (${sources["peer-listen"]}): members cannot reach ${peerListen.host} at ${advertised.host}; set peer-listen`,
    );
  const isReachable = peerAnnounce === undefined ? !isWildcardHost(peerListen.host) : !isWildcardHost(host);
  if ((listed.size > 1 || join !== undefined) && announce === undefined && !isReachable)
    refusals.push(
      `announce (${sources.announce}): others cannot connect to ${peerListen.host}; give the address of this node`,
    );
  return refusals;
}

/**
 * Checks that the write and read quorums are at least a majority and at most the number of voters in
 * --cluster. Does nothing without --cluster.
 */
function quorumRefusalsOf({ place, writeQuorum, server, sources }: NodeConfig): string[] {
  const voters = place.listed.size;
  const majority = Math.floor(voters / 2) + 1;
  const quorums = [
    ["write-quorum", writeQuorum],
    ["read-quorum", server.readQuorum],
  ] as const;
  return quorums.flatMap(([name, quorum]) => {
    if (voters === 0 || quorum === 0 || (quorum >= majority && quorum <= voters)) return [];
    const range = majority === voters ? `${majority}` : `${majority} to ${voters}`;
    const why = quorum < majority ? "it must be at least a majority" : "there are no more voters";
    return [`${name} (${sources[name]}): expected ${range} of ${voters} voters (--cluster): ${why}`];
  });
}
