import { z } from "zod";
import { type Address, formatAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { nodeIdExpected, nodeIdPattern } from "../base/node-id.ts";
import { noEviction, policyNames } from "../engine/state/eviction/policy.ts";
import {
  address,
  addressOrNone,
  byteCount,
  bytesOrShare,
  directory,
  directoryOrBucket,
  file,
  type Kind,
  nodeList,
  oneOf,
  serverOrNone,
  text,
  wholeNumber,
  yesOrNo,
} from "./config-kinds.ts";

/** Log levels. "silent" is for tests and benchmarks. */
export const logLevels = ["error", "info", "debug", "silent"] as const;

export type LogLevel = (typeof logLevels)[number];

/** What Redis calls debug is less than here, and its level `verbose` is closer to info. */
const levelsOfRedis: Readonly<Record<string, LogLevel>> = {
  verbose: "info",
  notice: "info",
  warning: "error",
  warn: "error",
  nothing: "silent",
};

/** The values of all settings, by name. */
export interface SettingValues {
  readonly id: string;
  readonly listen: Address;
  readonly "peer-listen": Address | "";
  readonly announce: Address | "";
  readonly "peer-announce": Address | "";
  readonly "etcd-listen": Address | "";
  readonly "etcd-announce": Address | "";
  readonly "http-listen": Address | "";
  readonly "http-announce": Address | "";
  readonly "sentinel-listen": Address | "";
  readonly "sentinel-announce": Address | "";
  readonly "sentinel-name": string;
  readonly data: string;
  readonly memory: boolean;
  readonly cluster: string;
  readonly join: Address | "";
  readonly "replica-of": Address | "";
  readonly "cluster-secret": string;
  readonly redirect: "forward" | "moved";
  readonly "inline-protocol": "auto" | "text" | "redis";
  readonly "read-mode": "linearizable" | "quorum" | "stale";
  readonly "read-quorum": number;
  readonly "write-quorum": number;
  readonly "write-timeout": number;
  readonly "election-timeout": number;
  readonly "state-check-interval": number;
  readonly fsync: "always" | "interval";
  readonly "snapshot-log-size": number;
  readonly "otlp-endpoint": string;
  readonly "backup-dir": string;
  readonly "backup-interval": number;
  readonly "backup-keep": number;
  readonly requirepass: string;
  readonly "tls-cert-file": string;
  readonly "tls-key-file": string;
  readonly "tls-ca-cert-file": string;
  readonly "tls-auth-clients": "no" | "optional" | "yes";
  readonly "tls-plain": "yes" | "local" | "no";
  readonly "tls-cluster": "no" | "optional" | "yes";
  readonly "tls-member-names": string;
  readonly insecure: boolean;
  readonly maxclients: number;
  readonly "clients-per-address": number;
  readonly "login-timeout": number;
  readonly timeout: number;
  readonly "tcp-keepalive": number;
  readonly maxmemory: number;
  readonly "maxmemory-policy": string;
  readonly cache: number;
  readonly "history-size": number;
  readonly "history-age": number;
  readonly "maxmemory-clients": string;
  readonly "slowlog-log-slower-than": number;
  readonly "slowlog-max-len": number;
  readonly "latency-monitor-threshold": number;
  readonly "notify-keyspace-events": string;
  readonly "enable-debug-command": "yes" | "no" | "local";
  readonly loglevel: LogLevel;
}

export type SettingName = keyof SettingValues;

interface About<T> {
  readonly initial: T;
  /** The word for the value in --help, such as BYTES; absent for a switch. */
  readonly placeholder?: string;
  readonly help: string;
  readonly isSecret?: boolean;
}

type Shape = { readonly [Name in SettingName]: z.ZodType<SettingValues[Name]> };

/**
 * All settings of a node, with their defaults and help. The key is the name in the configuration file; the flag and the
 * environment variable are made from it. Settings with a name from Redis mean the same as there.
 */
const shape: Shape = {
  id: setting(text(nodeIdPattern, nodeIdExpected), {
    initial: "n1",
    placeholder: "ID",
    help: "name of this node",
  }),
  listen: setting(address, {
    initial: { host: "127.0.0.1", port: 6379 },
    placeholder: "HOST:PORT",
    help: "where clients connect; port 0 takes any free one",
  }),
  "peer-listen": setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where other members connect; empty: 10000 above --listen, and from 32768 on as many times 19000 lower as it takes",
  }),
  announce: setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where others reach this node's --listen, if that is another address; members are told the same host",
  }),
  "peer-announce": setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where others reach this node's --peer-listen, if that is another address, as behind a published port",
  }),
  "etcd-listen": setting(serverOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where clients of etcd connect, as in 127.0.0.1:2379; empty: nowhere",
  }),
  "etcd-announce": setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where clients of etcd reach this node, if that is another address: some ask for it and go there",
  }),
  "http-listen": setting(serverOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where browsers find the page of the cluster, and monitoring /metrics, /healthz and /readyz, as in 127.0.0.1:8379; empty: nowhere",
  }),
  "http-announce": setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where browsers reach this node, if that is another address: the page goes on there when another member is gone",
  }),
  "sentinel-listen": setting(serverOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where clients of Redis' Sentinel ask who leads, as in 127.0.0.1:26379; empty: nowhere",
  }),
  "sentinel-announce": setting(addressOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "where clients of Sentinel reach this node, if that is another address",
  }),
  "sentinel-name": setting(text(/^[\w.-]{1,64}$/, "up to 64 letters, digits, dots, dashes and underscores"), {
    initial: "mymaster",
    placeholder: "NAME",
    help: "the name by which clients of Sentinel ask for the leader",
  }),
  data: setting(directory, {
    initial: "",
    placeholder: "DIR",
    help: "directory of the log and the snapshots; empty: ./kvorum-data/ID",
  }),
  memory: setting(yesOrNo, { initial: false, help: "keep everything in memory: a stop loses it" }),
  cluster: setting(nodeList, {
    initial: "",
    placeholder: "ID=HOST:PEERPORT,…",
    help: "first start of a cluster: all its members, this node among them; later: where they are now, if that has changed",
  }),
  join: setting(serverOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "first start: become a voting member of the cluster of the node that runs there",
  }),
  "replica-of": setting(serverOrNone, {
    initial: "",
    placeholder: "HOST:PORT",
    help: "first start: become a learner of that cluster, an asynchronous read replica",
  }),
  "cluster-secret": setting(text(/^[^\0]{0,512}$/, "text of at most 512 characters"), {
    initial: "",
    placeholder: "SECRET",
    help: "members must know it; better set it with the environment variable",
    isSecret: true,
  }),
  redirect: setting(oneOf(["forward", "moved"] as const), {
    initial: "forward",
    placeholder: "HOW",
    help: "what a follower does with commands that need the leader: forward sends them there, moved tells the client where it is",
  }),
  "inline-protocol": setting(oneOf(["auto", "text", "redis"] as const), {
    initial: "auto",
    placeholder: "NAME",
    help: "what a connection speaks that begins with lines: text, redis (inline commands), or auto: as its first lines tell",
  }),
  "read-mode": setting(oneOf(["linearizable", "quorum", "stale"] as const), {
    initial: "linearizable",
    placeholder: "MODE",
    help: "default for reads: linearizable sees every acknowledged write; quorum too, without the leader; stale answers from this node's data",
  }),
  "read-quorum": setting(wholeNumber(0, 99), {
    initial: 0,
    placeholder: "R",
    help: "voters that a read in quorum mode asks; at least a majority, which 0 stands for",
  }),
  "write-quorum": setting(wholeNumber(0, 99), {
    initial: 0,
    placeholder: "W",
    help: "voters that must hold a write before it is answered; at least a majority, which 0 stands for",
  }),
  "write-timeout": setting(wholeNumber(100, 600_000), {
    initial: 5_000,
    placeholder: "MILLISECONDS",
    help: "answer UNKNOWN_OUTCOME to a write that is not known to be committed after this long",
  }),
  "election-timeout": setting(wholeNumber(100, 60_000), {
    initial: 500,
    placeholder: "MILLISECONDS",
    help: "members that hear no leader for this long, up to twice, elect one; the same on all members",
  }),
  "state-check-interval": setting(wholeNumber(0, 31_536_000), {
    initial: 15,
    placeholder: "SECONDS",
    help: "minimum time between two comparisons of the members' data; large stores are checked less often; 0: never",
  }),
  fsync: setting(oneOf(["always", "interval"] as const, { everysec: "interval", no: "interval" }), {
    initial: "always",
    placeholder: "WHEN",
    help: "always: a write is on the disk before it is answered; interval: within a second",
  }),
  "snapshot-log-size": setting(byteCount, {
    initial: 64 * 1024 ** 2,
    placeholder: "BYTES",
    help: "take a snapshot when the log has more than this, and more than the data; 0: only when asked to",
  }),
  "otlp-endpoint": setting(text(/^(?:https?:\/\/\S{1,500})?$/, "a URL, such as http://127.0.0.1:4318"), {
    initial: "",
    placeholder: "URL",
    help: "send traces of writes to this collector of OpenTelemetry (OTLP by HTTP); empty: none",
  }),
  "backup-dir": setting(directoryOrBucket, {
    initial: "",
    placeholder: "DIR",
    help: "write backups into this directory, best on another disk, or into s3://BUCKET/FOLDER; empty: none",
  }),
  "backup-interval": setting(wholeNumber(1, 31_536_000), {
    initial: 86_400,
    placeholder: "SECONDS",
    help: "time from one backup to the next",
  }),
  "backup-keep": setting(wholeNumber(1, 10_000), {
    initial: 7,
    placeholder: "COUNT",
    help: "how many backups of this node stay; older ones are removed",
  }),
  requirepass: setting(text(/^[^\0]{0,512}$/, "text of at most 512 characters"), {
    initial: "",
    placeholder: "PASSWORD",
    help: "clients must give this password; better set it with the environment variable",
    isSecret: true,
  }),
  "tls-cert-file": setting(file, {
    initial: "",
    placeholder: "FILE",
    help: "certificate of this node, in PEM: all its ports then take TLS as well; renewed files need no restart",
  }),
  "tls-key-file": setting(file, {
    initial: "",
    placeholder: "FILE",
    help: "private key of the certificate, in PEM",
  }),
  "tls-ca-cert-file": setting(file, {
    initial: "",
    placeholder: "FILE",
    help: "certificates of the authorities that sign those of clients and members, in PEM",
  }),
  "tls-auth-clients": setting(oneOf(["no", "optional", "yes"] as const), {
    initial: "no",
    placeholder: "WHETHER",
    help: "whether clients with TLS must show a certificate; one that names a user logs that user in",
  }),
  "tls-plain": setting(oneOf(["yes", "local", "no"] as const), {
    initial: "local",
    placeholder: "WHOM",
    help: "who may still connect without TLS once there is a certificate: yes (all), local (clients on this machine) or no",
  }),
  "tls-cluster": setting(oneOf(["no", "optional", "yes"] as const), {
    initial: "no",
    placeholder: "WHETHER",
    help: "whether members talk to each other with TLS, each with its certificate; optional: where the other one can",
  }),
  "tls-member-names": setting(text(/^[^\0]{0,4096}$/, "names, separated by commas"), {
    initial: "",
    placeholder: "NAMES",
    help: "the names (CN or DNS) in the certificates of members, separated by commas, where * is any text; empty: the CN of this node's own",
  }),
  insecure: setting(yesOrNo, { initial: false, help: "allow other machines to connect without a password" }),
  maxclients: setting(wholeNumber(1, limits.clientsConfiguredMax), {
    initial: limits.clientsMax,
    placeholder: "COUNT",
    help: "connections at a time; fewer if the process may not open so many files (ulimit -n)",
  }),
  "clients-per-address": setting(wholeNumber(0, limits.clientsConfiguredMax), {
    initial: 0,
    placeholder: "COUNT",
    help: "connections at a time from one address; 0: as many as there may be in all",
  }),
  "login-timeout": setting(wholeNumber(0, limits.timeoutSecondsMax), {
    initial: 60,
    placeholder: "SECONDS",
    help: "disconnect clients that have not logged in for this long, where there is a password; 0: never",
  }),
  timeout: setting(wholeNumber(0, limits.timeoutSecondsMax), {
    initial: 0,
    placeholder: "SECONDS",
    help: "disconnect clients that send nothing for this long; 0: never",
  }),
  "tcp-keepalive": setting(wholeNumber(0, limits.timeoutSecondsMax), {
    initial: 300,
    placeholder: "SECONDS",
    help: "probe silent connections after this long, and after 32767 at the latest; 0: never",
  }),
  maxmemory: setting(byteCount, {
    initial: 0,
    placeholder: "BYTES",
    help: "above this, as in 500mb, evict keys by maxmemory-policy, or refuse commands that may take memory; 0: no limit",
  }),
  "maxmemory-policy": setting(oneOf(policyNames), {
    initial: noEviction,
    placeholder: "POLICY",
    help: "which keys make room above maxmemory, as in Redis: allkeys-lru, allkeys-lfu, volatile-ttl …; noeviction: none",
  }),
  cache: setting(byteCount, {
    initial: 0,
    placeholder: "BYTES",
    help: "be a cache of this size: short for memory, maxmemory and the policy allkeys-lru; 0: be none",
  }),
  "history-size": setting(byteCount, {
    initial: 268_435_456,
    placeholder: "BYTES",
    help: "memory for earlier values of keys, which watches and etcd's clients read; kept only where one of them has asked",
  }),
  "history-age": setting(wholeNumber(0, Number.MAX_SAFE_INTEGER / 1000), {
    initial: 3_600,
    placeholder: "SECONDS",
    help: "forget earlier values of keys after this long; 0: only when they need more than history-size",
  }),
  "maxmemory-clients": setting(bytesOrShare, {
    initial: `${limits.clientsPercent}%`,
    placeholder: "BYTES",
    help: "when all clients together hold more than this, disconnect those that hold the most; bytes, or percent of the machine's memory; 0: no limit",
  }),
  "slowlog-log-slower-than": setting(wholeNumber(-1, Number.MAX_SAFE_INTEGER), {
    initial: 10_000,
    placeholder: "MICROSECONDS",
    help: "note commands that take at least this long in SLOWLOG; -1: none",
  }),
  "slowlog-max-len": setting(wholeNumber(0, limits.slowlogEntriesMax), {
    initial: limits.slowlogEntries,
    placeholder: "COUNT",
    help: "commands that SLOWLOG keeps",
  }),
  "notify-keyspace-events": setting(text(/^[Ag$lshzxetdnKEm]*$/, "letters of Ag$lshzxetdnKEm, or nothing"), {
    initial: "",
    placeholder: "CLASSES",
    help: "of which events of keys subscribers are told, in Redis' letters: KEA for nearly all; empty: none",
  }),
  "latency-monitor-threshold": setting(wholeNumber(0, Number.MAX_SAFE_INTEGER), {
    initial: 0,
    placeholder: "MILLISECONDS",
    help: "note events that take at least this long in LATENCY; 0: none",
  }),
  "enable-debug-command": setting(oneOf(["no", "local", "yes"] as const), {
    initial: "no",
    placeholder: "WHOM",
    help: "whom to allow the subcommands of DEBUG that tests of Redis use: no, local (clients on this machine) or yes",
  }),
  loglevel: setting(oneOf(logLevels, levelsOfRedis), {
    initial: "info",
    placeholder: "LEVEL",
    help: `how much is logged: ${logLevels.join(", ")}`,
  }),
};

function setting<T>(kind: Kind<T>, about: About<T>): z.ZodType<T> {
  return kind.default(about.initial as z.core.util.NoUndefined<T>).meta({ ...about });
}

/** A setting as --help, `kvorum config` and the documentation show it. */
export interface Setting {
  readonly name: SettingName;
  /** "--tcp-keepalive" */
  readonly flag: string;
  /** "KVORUM_TCP_KEEPALIVE" */
  readonly variable: string;
  readonly placeholder: string | undefined;
  readonly help: string;
  /** The default as text. */
  readonly initial: string;
  readonly isSecret: boolean;
}

export const settings: readonly Setting[] = (Object.keys(shape) as SettingName[]).map((name) => {
  const { initial, placeholder, help, isSecret = false } = shape[name].meta() as unknown as About<unknown>;
  return {
    name,
    flag: `--${name}`,
    variable: `KVORUM_${name.toUpperCase().replaceAll("-", "_")}`,
    placeholder,
    help,
    initial: textOf(initial),
    isSecret,
  };
});

/** A value as text, as it is written into the configuration file. */
export function textOf(value: unknown): string {
  return typeof value === "object" && value !== null ? formatAddress(value as Address) : String(value);
}

export interface Issue {
  readonly name: string;
  /** The value that the setting expects; undefined if there is no such setting. */
  readonly expected: string | undefined;
}

/** Reads all settings at once. Returns their values, or all problems. */
export function readSettings(raw: Readonly<Record<string, unknown>>): SettingValues | readonly Issue[] {
  const result = z.strictObject(shape).safeParse(raw);
  if (result.success) return result.data as SettingValues;
  return result.error.issues.flatMap((issue): Issue[] =>
    issue.code === "unrecognized_keys"
      ? issue.keys.map((name) => ({ name, expected: undefined }))
      : [{ name: issue.path.join("."), expected: issue.message }],
  );
}
