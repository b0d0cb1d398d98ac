import { type Address, isWildcardHost } from "../base/address.ts";
import { noEviction } from "../engine/state/eviction/policy.ts";
import { formerPeerPortFor, peerPortFor } from "../peers/member-metadata.ts";
import { isS3, s3AccessOf } from "../platform/s3/location.ts";
import { foreignDataRefusals } from "../settings/foreign/foreign-data.ts";
import { type ConfigInput, readSettings, type StartupValues } from "../settings/read-settings.ts";
import { formatValue, type SettingValues, settings } from "../settings/table.ts";
import { parseNodeList } from "../settings/types.ts";
import { refusalsOf } from "./config-checks.ts";
import type { NodeConfig } from "./node-config.ts";
import type { TlsConfig } from "./tls.ts";

/** A setting with its effective value, for `kvorum config`. The value of a secret is hidden. */
export interface EffectiveSetting {
  readonly name: string;
  readonly value: string | number | boolean;
  readonly source: string;
}

export interface ConfigReading {
  readonly config: NodeConfig;
  readonly settings: readonly EffectiveSetting[];
  /** Reasons not to start a node: settings that are valid alone, but unsafe or impossible together, and data of Redis or etcd. */
  readonly refusals: readonly string[];
  /** Likely mistakes that do not prevent a node from starting. */
  readonly warnings: readonly string[];
  /** What became of the options of Redis and etcd that were not applied as written. They need no action. */
  readonly notes: readonly string[];
}

/**
 * Builds a node's configuration from flags, environment variables and the configuration file. Throws a
 * ConfigError that lists all invalid values.
 */
export function readConfig(input: ConfigInput): ConfigReading {
  const { values, sources, warnings, notes, foreignDirectories } = readSettings(input);
  const config = toConfig(values, sources, input.environment);
  const effective = settings.map((setting): EffectiveSetting => {
    const { name, key, isSecret } = setting;
    const value = formatValue(setting, values[key], "start");
    return { name, value: isSecret && value !== "" ? "(hidden)" : value, source: sources[name]! };
  });
  const refusals = [...refusalsOf(config), ...foreignDataRefusals(foreignDirectories, config)];
  return { config, settings: effective, refusals, warnings, notes };
}

function toConfig(
  values: SettingValues,
  sources: NodeConfig["sources"],
  environment: ConfigInput["environment"],
): NodeConfig {
  return {
    id: values.id,
    host: values.listen.host,
    port: values.listen.port,
    ...peerPortsOf(values),
    announce: values.announce || undefined,
    peerAnnounce: values.peerAnnounce || publishedPeerAddress(values),
    etcdListen: values.etcdListen || undefined,
    etcdAnnounce: announcedOf(values, "etcd"),
    httpListen: values.httpListen || undefined,
    ...(values.metricsListen && { metricsListen: values.metricsListen }),
    restListen: values.restListen || undefined,
    httpAnnounce: announcedOf(values, "http"),
    sentinelListen: values.sentinelListen || undefined,
    sentinelAnnounce: announcedOf(values, "sentinel"),
    sentinelName: values.sentinelName,
    place: {
      listed: parseNodeList(values.cluster)!,
      join: values.join || values.replicaOf || undefined,
      wantsVote: values.replicaOf === "",
      syncsLate: values.fsync === "interval",
      ...(values.engineVersionHold > 0 && { engineVersionHold: values.engineVersionHold }),
      secret: values.clusterSecret,
      previousSecret: values.previousClusterSecret,
      containerBytes: values.containerBytes,
    },
    ...(values.shards > 0 && { sharding: { shards: values.shards, portStep: values.shardPortStep } }),
    tls: tlsOf(values, sources),
    writeQuorum: values.writeQuorum,
    writeTimeoutMs: values.writeTimeoutMs,
    electionTimeoutMs: values.electionTimeoutMs,
    stateCheckIntervalMs: values.stateCheckIntervalMs,
    memory: values.memory || values.cacheBytes > 0,
    data: values.data === "" ? `./kvorum-data/${values.id}` : values.data,
    fsync: values.fsync,
    otlpEndpoint: values.otlpEndpoint,
    backups:
      values.backupDirectory === ""
        ? undefined
        : {
            directory: values.backupDirectory,
            access: isS3(values.backupDirectory) ? s3AccessOf(environment) : undefined,
            everyMs: values.backupIntervalMs,
            keep: values.backupsKept,
            ...(values.backupLogIntervalMs > 0 && { logEveryMs: values.backupLogIntervalMs }),
          },
    snapshotLogBytes: values.snapshotLogBytes,
    retention: { windowMs: values.logRetentionMs, bytesMax: values.logRetentionBytes },
    insecure: values.insecure,
    loglevel: values.loglevel,
    server:
      values.cacheBytes > 0
        ? asCache(values)
        : { ...values, allowsDefaultMaxmemory: sources.maxmemory === "default" },
    sources,
  };
}

/**
 * Returns the client address to advertise. A wildcard leads clients to their own machine. That of an image is
 * advertised as 0.0.0.0, because a container's ports may be published only on 127.0.0.1.
 */
export function advertisedClientOf({ announce, host, sources }: NodeConfig, port: number): Address {
  const isImageDefault = host === "::" && sources.listen === "KVORUM_DEFAULT_LISTEN";
  return announce ?? { host: isImageDefault ? "0.0.0.0" : host, port };
}

/**
 * Returns the address to advertise for a service. If it listens on all interfaces or on those of `bind`, the default is
 * the host of `announce`.
 */
function announcedOf(values: StartupValues, service: "etcd" | "http" | "sentinel"): Address | undefined {
  const { announce } = values;
  const [listen, given] = [values[`${service}Listen`], values[`${service}Announce`]];
  if (given !== "") return given;
  if (announce === "" || listen === "" || listen.port === 0) return undefined;
  const sharesHost = isWildcardHost(listen.host) || values.boundPorts?.includes(`${service}-listen`);
  return sharesHost ? { host: announce.host, port: listen.port } : undefined;
}

function peerFilesOf(values: SettingValues): TlsConfig["peerFiles"] {
  const [cert, key, ca] = [values.tlsPeerCertFile, values.tlsPeerKeyFile, values.tlsPeerCaCertFile];
  return cert || key || ca ? { cert, key, ca } : undefined;
}

function tlsOf(values: SettingValues, sources: NodeConfig["sources"]): TlsConfig | undefined {
  if (values.tlsCertFile === "") return undefined;
  const [cert, key, ca] = [values.tlsCertFile, values.tlsKeyFile, values.tlsCaCertFile];
  const peerFiles = peerFilesOf(values);
  return {
    files: { cert, key, ca, ...(values.tlsKeyFilePass !== "" && { passphrase: values.tlsKeyFilePass }) },
    ...(peerFiles && { peerFiles }),
    clients: values.tlsAuthClients,
    plain: sources["tls-plain"] === "default" ? undefined : values.tlsPlain,
    cluster: values.tlsCluster,
    memberNames: values.tlsMemberNames
      .split(",")
      .map((name) => name.trim())
      .filter((name) => name !== ""),
  };
}

/**
 * Returns the peer address to advertise behind port mapping (as in a container): this node's entry in
 * --cluster. Mapping is assumed if --announce has a different port than --listen and the same host as that
 * entry. Otherwise returns undefined, because the entry may be outdated.
 */
function publishedPeerAddress({ id, listen, announce, cluster }: SettingValues): Address | undefined {
  const listed = parseNodeList(cluster)!.get(id);
  const isMapped = announce !== "" && announce.port !== listen.port && announce.host === listed?.host;
  return isMapped ? listed : undefined;
}

/** Expands --cache into `maxmemory` and the policy allkeys-lru, unless another eviction policy is set. */
function asCache(values: SettingValues): SettingValues {
  const maxmemoryPolicy = values.maxmemoryPolicy === noEviction ? "allkeys-lru" : values.maxmemoryPolicy;
  return { ...values, maxmemoryBytes: values.cacheBytes, maxmemoryPolicy, maxmemoryScope: "data" };
}

/**
 * Returns the peer address and the legacy peer port (the default of earlier releases). If --cluster lists
 * this node at the legacy port, that port is the only peer port.
 */
function peerPortsOf(values: SettingValues): Pick<NodeConfig, "peerListen" | "formerPeerPort"> {
  const { id, listen, cluster, peerListen: given } = values;
  if (given !== "") return { peerListen: given, formerPeerPort: undefined };
  const { host, port } = listen;
  if (port === 0) return { peerListen: listen, formerPeerPort: undefined };
  const former = formerPeerPortFor(port);
  const isListed = former !== undefined && parseNodeList(cluster)!.get(id)?.port === former;
  if (isListed) return { peerListen: { host, port: former }, formerPeerPort: undefined };
  return { peerListen: { host, port: peerPortFor(port) }, formerPeerPort: former };
}
