import { type Address, isEverywhere, isLoopback } from "../base/address.ts";
import { noEviction } from "../engine/state/eviction/policy.ts";
import { formerPeerPortFor, peerPortFor } from "../peers/about.ts";
import { isS3, s3AccessOf, s3KeysMissing } from "../platform/s3/place.ts";
import type { ServerSettings } from "../server/settings.ts";
import { ConfigError } from "./config-error.ts";
import { type ConfigFile, type FileEntry, Nested, readConfigFile, Unquoted } from "./config-file.ts";
import { numberOfShare, readNodeList } from "./config-kinds.ts";
import {
  type Issue,
  type LogLevel,
  readSettings,
  type Setting,
  type SettingName,
  type SettingValues,
  settings,
  textOf,
} from "./config-schema.ts";

import { ignoredVariables } from "./ignored-variables.ts";
import type { PlaceConfig } from "./place.ts";
import type { BackupPlan } from "./scheduled-backups.ts";
import { settingMeant } from "./setting-meant.ts";
import type { TlsConfig } from "./tls.ts";

/** Everything that a node is started with. */
export interface NodeConfig {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  /** Address on which other members connect; port 0 takes any free one. */
  readonly peerListen: Address;
  /** Port on which members of earlier releases look for this node, if it differs. It is opened too, if it is free. */
  readonly formerPeerPort: number | undefined;
  /** Address that clients and members are told for this node's client port, if it differs from the one it listens on. */
  readonly announce: Address | undefined;
  /** Address that members are told for this node's peer port, if it differs from the one it listens on. */
  readonly peerAnnounce: Address | undefined;
  /** Where clients of etcd connect; undefined: nowhere. */
  readonly etcdListen: Address | undefined;
  /** Address that clients of etcd are told for this node, if it differs from that. */
  readonly etcdAnnounce: Address | undefined;
  /** Where monitoring connects; undefined: nowhere. */
  readonly httpListen: Address | undefined;
  readonly httpAnnounce: Address | undefined;
  /** Where clients of Redis' Sentinel ask who leads; undefined: nowhere. */
  readonly sentinelListen: Address | undefined;
  /** Address that clients of Sentinel are told for this node, if it differs from that. */
  readonly sentinelAnnounce: Address | undefined;
  /** The name by which they ask for the leader. */
  readonly sentinelName: string;
  readonly place: PlaceConfig;
  /** Undefined without a certificate. */
  readonly tls: TlsConfig | undefined;
  /** Voters that must hold a write before it is answered; 0: a majority. */
  readonly writeQuorum: number;
  readonly writeTimeoutMs: number;
  readonly electionTimeoutMs: number;
  /** Shortest time between two comparisons of the members' data; 0 or absent: no comparisons. */
  readonly stateCheckIntervalMs?: number;
  readonly memory: boolean;
  /** `maxmemory` is the size of the data alone: --cache. */
  readonly isCache: boolean;
  /** Directory of the log and the snapshots. */
  readonly data: string;
  readonly fsync: "always" | "interval";
  /** Where a collector takes traces; "": nowhere. */
  readonly otlpEndpoint: string;
  /** Backups that the node makes by itself; undefined: none. */
  readonly backups: BackupPlan | undefined;
  /** Length of the log at which a snapshot is taken; 0: only when a client asks for one. */
  readonly snapshotLogBytes: number;
  readonly insecure: boolean;
  /** --reset-default-user. It is not a setting, so that it cannot linger in a file or in the environment. */
  readonly resetsDefaultUser?: boolean;
  readonly loglevel: LogLevel;
  readonly server: Readonly<ServerSettings>;
  /** The source of each value: "--listen", "KVORUM_LISTEN", "kvorum.yaml:3" or "default". */
  readonly sources: Readonly<Record<SettingName, string>>;
}

/** A setting with the value in force, for `kvorum config`. The value of a secret is hidden. */
export interface SettingInForce {
  readonly name: SettingName;
  readonly value: string | number | boolean;
  readonly source: string;
}

export interface ConfigInput {
  /** Values of the flags that were given, by setting. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: ConfigFile | undefined;
}

export interface ConfigReading {
  readonly config: NodeConfig;
  readonly settings: readonly SettingInForce[];
  /** Reasons not to start a node: settings that are valid alone, and unsafe or impossible together. */
  readonly refusals: readonly string[];
  /** Likely mistakes that do not keep a node from starting. */
  readonly warnings: readonly string[];
}

/** The environment variable that names the configuration file if `--config` is not given. */
export const configFileVariable = "KVORUM_CONFIG";

/** Read like KVORUM_DATA, as many images call it: a node that passed it over would begin an empty store elsewhere. */
const dataDirectoryVariable = "KVORUM_DATA_DIR";

interface Given {
  readonly value: unknown;
  readonly source: string;
}

/**
 * Reads the configuration. A flag takes precedence over an environment variable, that over the file, and the file over the
 * default. Throws a ConfigError with all problems at once.
 */
export function readConfig(input: ConfigInput): ConfigReading {
  const { entries, problems, warnings } = readConfigFile(input.file ?? { path: "", text: "" });
  const given = gather(input, entries);
  warnings.push(...clearedSecrets(input, entries));
  const values = readSettings(Object.fromEntries([...given].map(([name, { value }]) => [name, value])));
  if (isIssues(values)) problems.push(...values.map((issue) => problemOf(issue, given)));
  if (isIssues(values) || problems.length > 0) throw new ConfigError(problems);
  const sources = Object.fromEntries(
    settings.map(({ name }) => [name, given.get(name)?.source ?? "default"]),
  );
  const config = toConfig(values, sources as Record<SettingName, string>, input.environment);
  const ignored = ignoredVariables(input.environment, [
    ...settings.map(({ variable }) => variable),
    configFileVariable,
    dataDirectoryVariable,
  ]);
  return {
    config,
    settings: inForce(values, config),
    refusals: refusalsOf(config),
    warnings: ignored === undefined ? warnings : [...warnings, ignored],
  };
}

function isIssues(values: SettingValues | readonly Issue[]): values is readonly Issue[] {
  return Array.isArray(values);
}

/** The value that was given for each setting, from the source with precedence. Keeps unknown names of the file. */
function gather({ flags, environment }: ConfigInput, entries: readonly FileEntry[]): Map<string, Given> {
  const given = new Map<string, Given>();
  const dataDirectory = environment[dataDirectoryVariable];
  for (const { name, value, source } of entries) given.set(name, { value, source });
  if (dataDirectory) given.set("data", { value: dataDirectory, source: dataDirectoryVariable });
  for (const { name, flag, variable } of settings) {
    // Compose files and shells set a variable to an empty text when they mean "not set".
    const text = environment[variable];
    if (text !== undefined && text !== "") given.set(name, { value: text, source: variable });
    if (flags[name] !== undefined) given.set(name, { value: flags[name], source: flag });
  }
  return given;
}

/** Warns of an empty flag that overrides a secret, as `--requirepass "$PASSWORD"` does if the variable is not set. */
function clearedSecrets({ flags, environment }: ConfigInput, entries: readonly FileEntry[]): string[] {
  return settings.flatMap(({ name, flag, variable, isSecret }) => {
    if (!isSecret || flags[name] !== "") return [];
    const source = environment[variable]
      ? variable
      : entries.find((entry) => entry.name === name && entry.value)?.source;
    return source === undefined ? [] : [`${name} (${source}) has no effect: the empty ${flag} overrides it`];
  });
}

function problemOf({ name, expected }: Issue, given: ReadonlyMap<string, Given>): string {
  const { value, source } = given.get(name)!;
  if (expected === undefined) {
    const meant = settingMeant(
      name,
      settings.map((setting) => setting.name),
    );
    const hint = meant === undefined ? "`kvorum config` lists all" : `did you mean ${meant}?`;
    return `${name} (${source}): there is no such setting; ${hint}`;
  }
  const isSecret = settings.some((setting) => setting.name === name && setting.isSecret);
  if (isSecret && (value === null || value instanceof Nested))
    return `${name} (${source}): YAML does not read this value as text; put it in single quotes, or write '' for none`;
  return `${name} (${source}): expected ${expected}${isSecret ? "" : `, got ${shown(value)}`}`;
}

function shown(value: unknown): string {
  if (value instanceof Nested) return value.kind;
  if (value instanceof Unquoted) return value.text;
  return value === null ? "nothing" : JSON.stringify(value);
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
    peerAnnounce: values["peer-announce"] || ownPublished(values),
    etcdListen: values["etcd-listen"] || undefined,
    etcdAnnounce: announcedOf(values, "etcd"),
    httpListen: values["http-listen"] || undefined,
    httpAnnounce: announcedOf(values, "http"),
    sentinelListen: values["sentinel-listen"] || undefined,
    sentinelAnnounce: announcedOf(values, "sentinel"),
    sentinelName: values["sentinel-name"],
    place: {
      listed: readNodeList(values.cluster)!,
      join: values.join || values["replica-of"] || undefined,
      wantsVote: values["replica-of"] === "",
      syncsLate: values.fsync === "interval",
      secret: values["cluster-secret"],
    },
    tls: tlsOf(values),
    writeQuorum: values["write-quorum"],
    writeTimeoutMs: values["write-timeout"],
    electionTimeoutMs: values["election-timeout"],
    stateCheckIntervalMs: values["state-check-interval"] * 1000,
    memory: values.memory || values.cache > 0,
    isCache: values.cache > 0,
    data: values.data === "" ? `./kvorum-data/${values.id}` : values.data,
    fsync: values.fsync,
    otlpEndpoint: values["otlp-endpoint"],
    backups:
      values["backup-dir"] === ""
        ? undefined
        : {
            directory: values["backup-dir"],
            access: isS3(values["backup-dir"]) ? s3AccessOf(environment) : undefined,
            everyMs: values["backup-interval"] * 1000,
            keep: values["backup-keep"],
          },
    snapshotLogBytes: values["snapshot-log-size"],
    insecure: values.insecure,
    loglevel: values.loglevel,
    server: {
      redirect: values.redirect,
      inlineProtocol: values["inline-protocol"],
      readMode: values["read-mode"],
      readQuorum: values["read-quorum"],
      requirepass: values.requirepass,
      maxclients: values.maxclients,
      maxclientsPerAddress: values["clients-per-address"],
      loginMsMax: values["login-timeout"] * 1000,
      idleMsMax: values.timeout * 1000,
      tcpKeepAliveMs: values["tcp-keepalive"] * 1000,
      maxmemoryBytes: values.cache > 0 ? values.cache : values.maxmemory,
      maxmemoryPolicy: policyOf(values),
      historyBytesMax: values["history-size"],
      historyMsMax: values["history-age"] * 1000,
      maxmemoryClients: numberOfShare(values["maxmemory-clients"]),
      slowlogMicros: values["slowlog-log-slower-than"],
      slowlogEntries: values["slowlog-max-len"],
      latencyThresholdMs: values["latency-monitor-threshold"],
      debugCommand: values["enable-debug-command"],
      notifyClasses: values["notify-keyspace-events"],
    },
    sources,
  };
}

/** Where clients reach another port. One that listens on all addresses is by default at the host of `announce`. */
function announcedOf(values: SettingValues, service: "etcd" | "http" | "sentinel"): Address | undefined {
  const { announce } = values;
  const [listen, given] = [values[`${service}-listen`], values[`${service}-announce`]];
  if (given !== "") return given;
  if (announce === "" || listen === "" || listen.port === 0 || !isEverywhere(listen.host)) return undefined;
  return { host: announce.host, port: listen.port };
}

function tlsOf(values: SettingValues): TlsConfig | undefined {
  if (values["tls-cert-file"] === "") return undefined;
  const [cert, key, ca] = [values["tls-cert-file"], values["tls-key-file"], values["tls-ca-cert-file"]];
  return {
    files: { cert, key, ca },
    clients: values["tls-auth-clients"],
    plain: values["tls-plain"],
    cluster: values["tls-cluster"],
    memberNames: values["tls-member-names"]
      .split(",")
      .map((name) => name.trim())
      .filter((name) => name !== ""),
  };
}

/**
 * The address of this node in --cluster, if its ports are published under other numbers: that is so if --announce names another
 * port than --listen, on the host that --cluster has. Otherwise the list does not count, since the node may have moved since.
 */
function ownPublished({ id, listen, announce, cluster }: SettingValues): Address | undefined {
  const listed = readNodeList(cluster)!.get(id);
  const isMapped = announce !== "" && announce.port !== listen.port && announce.host === listed?.host;
  return isMapped ? listed : undefined;
}

/** The policy that was set, or for a cache the usual one. */
function policyOf(values: SettingValues): string {
  const policy = values["maxmemory-policy"];
  return values.cache > 0 && policy === noEviction ? "allkeys-lru" : policy;
}

/** The ports for other members. If --cluster lists this node at the default port of earlier releases, it stays there. */
function peerPortsOf(values: SettingValues): Pick<NodeConfig, "peerListen" | "formerPeerPort"> {
  const { id, listen, cluster, "peer-listen": given } = values;
  if (given !== "") return { peerListen: given, formerPeerPort: undefined };
  const { host, port } = listen;
  if (port === 0) return { peerListen: listen, formerPeerPort: undefined };
  const former = formerPeerPortFor(port);
  const isListed = former !== undefined && readNodeList(cluster)!.get(id)?.port === former;
  if (isListed) return { peerListen: { host, port: former }, formerPeerPort: undefined };
  return { peerListen: { host, port: peerPortFor(port) }, formerPeerPort: former };
}

function inForce(values: SettingValues, { sources }: NodeConfig): SettingInForce[] {
  return settings.map((setting: Setting) => {
    const value = values[setting.name];
    const plain = typeof value === "object" ? textOf(value) : value;
    return {
      name: setting.name,
      value: setting.isSecret && plain !== "" ? "(hidden)" : plain,
      source: sources[setting.name],
    };
  });
}

/** Checks the rules that concern several settings. */
function refusalsOf(config: NodeConfig): string[] {
  const { host, memory, insecure, server, sources } = config;
  const refusals: string[] = [];
  for (const name of ["data", "fsync", "backup-dir", "cluster", "join", "replica-of"] as const) {
    if (!memory || sources[name] === "default") continue;
    refusals.push(
      `${name} (${sources[name]}): memory (${sources.memory}) keeps nothing on a disk; leave one of them out`,
    );
  }
  for (const [name, at] of [
    ["listen", host],
    ["etcd-listen", config.etcdListen?.host],
    ["http-listen", config.httpListen?.host],
    ["sentinel-listen", config.sentinelListen?.host],
  ] as const) {
    if (at === undefined || isLoopback(at) || server.requirepass !== "" || insecure) continue;
    if (config.tls?.clients === "yes" && config.tls.plain !== "yes") continue;
    refusals.push(
      `${name} (${sources[name]}): ${at} can be reached from other machines; set KVORUM_REQUIREPASS, or add --insecure`,
    );
  }
  if (config.backups !== undefined && isS3(config.backups.directory) && config.backups.access === undefined)
    refusals.push(`backup-dir (${sources["backup-dir"]}): ${s3KeysMissing}`);
  if (!memory) refusals.push(...placeRefusalsOf(config));
  refusals.push(...tlsRefusalsOf(config));
  refusals.push(...quorumRefusalsOf(config));
  return refusals;
}

/** Checks the settings for TLS, which need each other. */
function tlsRefusalsOf({ tls, sources }: NodeConfig): string[] {
  if (tls === undefined) {
    const given = (
      [
        "tls-key-file",
        "tls-ca-cert-file",
        "tls-auth-clients",
        "tls-plain",
        "tls-cluster",
        "tls-member-names",
      ] as const
    ).find((name) => sources[name] !== "default");
    return given === undefined ? [] : [`${given} (${sources[given]}): there is no TLS without tls-cert-file`];
  }
  const refusals: string[] = [];
  if (tls.files.key === "")
    refusals.push(
      `tls-cert-file (${sources["tls-cert-file"]}): its private key is missing; set tls-key-file`,
    );
  if (tls.files.ca === "" && (tls.clients !== "no" || tls.cluster !== "no")) {
    const name = tls.clients === "no" ? "tls-cluster" : "tls-auth-clients";
    refusals.push(
      `${name} (${sources[name]}): certificates are checked by the authority that has signed them; set tls-ca-cert-file`,
    );
  }
  return refusals;
}

/** Checks the settings that bring a node into a cluster. */
function placeRefusalsOf({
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
  const { listed, join, secret } = place;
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
  if (!isLoopback(peerListen.host) && secret === "" && !insecure && tls?.cluster !== "yes")
    refusals.push(
      `peer-listen (${sources["peer-listen"]}): ${peerListen.host} can be reached from other machines; set KVORUM_CLUSTER_SECRET, or add --insecure`,
    );
  const isFound = peerAnnounce === undefined ? !isEverywhere(peerListen.host) : !isEverywhere(host);
  if ((listed.size > 1 || join !== undefined) && announce === undefined && !isFound)
    refusals.push(
      `announce (${sources.announce}): others cannot connect to ${peerListen.host}; give the address of this node`,
    );
  return refusals;
}

/** Checks W and R if --cluster lists the members: they must lie between a majority and all voters. */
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
