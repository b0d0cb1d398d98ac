import { formatAddress } from "../../base/address.ts";
import { encodingSizeSettings } from "../../engine/structures/encoding-sizes.ts";
import { Invalid } from "../definition.ts";
import { type GivenValues, ranks } from "../given-values.ts";
import { unknownSettingHint } from "../suggestions.ts";
import { allSettings, defaults, type Setting } from "../table.ts";
import { bytes } from "../types.ts";
import {
  type Directive,
  hasNodeData,
  type Option,
  refused,
  ruleFor,
  Translation,
  unapplied,
  unneeded,
} from "./directive.ts";
import { redisFileNames } from "./foreign-data.ts";
import { translateRenames } from "./redis-renames.ts";
import { redisRules } from "./redis-rules.ts";

/** The directives that advertise a host, and those that advertise a port, in the order of precedence. */
const announcedHosts = [
  "cluster-announce-hostname",
  "cluster-announce-ip",
  "replica-announce-ip",
  "slave-announce-ip",
];
const announcedPorts = [
  "cluster-announce-tls-port",
  "cluster-announce-port",
  "replica-announce-port",
  "slave-announce-port",
];

/** The directives that depend on others, or that have another name or meaning in kvorum. */
const translated: readonly string[] = [
  ...[
    "port",
    "tls-port",
    "bind",
    "protected-mode",
    "tls-replication",
    "user",
    "rename-command",
    "cluster-databases",
  ],
  ...Object.values(encodingSizeSettings).map(({ name }) => name),
  ...["include", "dir", "appendonly", "appendfsync", "cluster-enabled", ...announcedHosts, ...announcedPorts],
];

/** Whether a redis.conf may contain a directive of this name. That includes kvorum's own settings. */
export function isRedisDirective(name: string): boolean {
  return translated.includes(name) || (settingNamed(name) ?? ruleFor(redisRules, name)) !== undefined;
}

/**
 * Applies or reports Redis' directives. `user` lines and `protected-mode` are left to the caller, and `port` and
 * `bind` still have to be combined into `listen`: see `applyListenDirectives`.
 */
export function translateRedis(directives: readonly Directive[], given: GivenValues): void {
  const t = new Translation(directives, given);
  t.takeAll("user");
  for (const name of new Set(directives.map((directive) => directive.name))) {
    const setting = settingNamed(name);
    const isPlain = !translated.includes(name) && !name.startsWith("tls-") && !ruleFor(redisRules, name);
    if (setting !== undefined && isPlain) t.apply(takeValue(t, name, setting), setting.name);
  }
  translateRenames(t);
  translateEncodingSizes(t);
  dropAbsentEventClasses(given);
  translateMemory(directives, given);
  adviseOnInlineCommands(directives, given);
  translatePorts(t);
  translateAnnounce(t);
  translateMode(t);
  translatePersistence(t, directives);
  const names = [...translated, ...allSettings.map(({ name }) => name)];
  for (const name of t.finish(redisRules))
    t.reject(
      t.takeAll(name)[0]!,
      `there is no such directive in Redis or kvorum; ${unknownSettingHint(name, names)}`,
    );
}

function settingNamed(name: string): Setting | undefined {
  return allSettings.find((setting) => setting.name === name || setting.aliases?.includes(name));
}

/** Redis allows larger sizes, which must not prevent the start. */
function translateEncodingSizes(t: Translation): void {
  for (const { name } of Object.values(encodingSizeSettings)) {
    const [option, { type }] = [t.take(name), settingNamed(name)!];
    if (option !== undefined && type.parse(option.value, "config") instanceof Invalid)
      t.report(option, unapplied(`the value must be ${type.expected}`));
    else t.apply(option, name);
  }
}

function takeValue(t: Translation, name: string, { key, type }: Setting): Option | undefined {
  if (key !== "outputLimits")
    return t.take(name, type.separator === undefined ? 1 : Number.POSITIVE_INFINITY);
  // Each line sets the limits of one class of clients.
  const lines = t.takeAll(name);
  return { ...lines.at(-1)!, value: lines.flatMap(({ args }) => args).join(" ") };
}

/** Gives the memory limits Redis' meaning, unless `maxmemory` comes from one of kvorum's variables or from its YAML. */
function translateMemory(directives: readonly Directive[], given: GivenValues): void {
  const [first] = directives;
  const isFromRedis = (name: string): boolean => {
    const origin = given.get(name);
    return (
      origin === undefined ||
      origin.rank === ranks.flag ||
      directives.some(({ source }) => source === origin.source)
    );
  };
  if (first === undefined || !isFromRedis("maxmemory")) return;
  const limit = given.get("maxmemory");
  given.imply(limit ?? first, "maxmemory-scope", "data", "because Redis applies maxmemory to the data");
  const clients = given.get("maxmemory-clients");
  const percent = /^([1-9]\d?|100)%$/.exec(String(clients?.value))?.[1];
  if (percent === undefined || !isFromRedis("maxmemory-clients")) return;
  const limitBytes = bytes.parse(String(limit?.value), "start");
  if (typeof limitBytes === "number" && limitBytes > 0)
    given.set("maxmemory-clients", { ...clients!, value: Math.ceil((limitBytes * Number(percent)) / 100) });
  else given.note("maxmemory-clients", "a percentage of the machine's memory, because maxmemory is not set");
}

/** Removes Redis 8.8's class for arrays and its channels for hash fields from `notify-keyspace-events`. */
function dropAbsentEventClasses(given: GivenValues): void {
  const name = "notify-keyspace-events";
  const events = given.get(name);
  const value = String(events?.value).replace(/[aSTIV]/g, "");
  if (typeof events?.value !== "string" || value === events.value) return;
  given.set(name, { ...events, value });
  given.warnings.push(
    `${name} (${events.source}): a, S, T, I and V are not applied; kvorum has no arrays and no subkey notifications`,
  );
}

function adviseOnInlineCommands(directives: readonly Directive[], given: GivenValues): void {
  if (directives.length === 0 || given.has("inline-protocol")) return;
  given.note(
    "inline-protocol",
    "not set, so plain lines such as `AUTH password` or `SET key value EX 60` get kvorum's text protocol; add --inline-protocol redis if HAProxy's health check or a script with nc sends them",
  );
}

function translatePorts(t: Translation): void {
  const protectedMode = t.takeSwitch("protected-mode");
  if (protectedMode?.value === "yes")
    t.report(protectedMode, unneeded("other machines can connect only if a password is set"));
  t.apply(t.take("bind", Number.POSITIVE_INFINITY), "bind");
  const [port, tlsPort] = [t.take("port"), t.take("tls-port")];
  const hasTlsPort = tlsPort !== undefined && tlsPort.value !== "0";
  translateCertificates(t, hasTlsPort ? tlsPort : undefined);
  if (!hasTlsPort) {
    t.report(tlsPort, unneeded("TLS and plaintext share one port"));
    if (tlsPort !== undefined && t.given.isOn("tls-cert-file"))
      t.given.imply(tlsPort, "tls-plain", "yes", "because clients use no TLS with tls-port 0");
    else if (port !== undefined && t.given.isOn("tls-cert-file") && !t.given.has("tls-plain"))
      t.given.warnings.push(
        `port (${port.source}): tls-cert-file makes this port require TLS from other machines, unlike in Redis; choose with tls-plain`,
      );
    if (port?.value !== "0") t.apply(port, "port");
    else
      t.report(port, refused("the TCP port cannot be disabled; `listen 127.0.0.1:0` selects any free one"));
    return;
  }
  if (!t.given.isOn("tls-cert-file")) t.reject(tlsPort, "there is no TLS without tls-cert-file");
  else if (port !== undefined && port.value !== "0")
    t.reject(
      tlsPort,
      `TLS and plaintext share one port; set port (${port.source}) to 0, and add \`tls-plain yes\` to accept both on this one`,
    );
  t.apply(tlsPort, "port");
  t.given.imply(tlsPort, "tls-plain", "no", "because tls-port accepts only TLS");
  t.given.imply(tlsPort, "tls-auth-clients", "yes", "which is the default of Redis");
}

function translateCertificates(t: Translation, tlsPort: Option | undefined): void {
  const certificate = t.take("tls-cert-file");
  t.apply(certificate, "tls-cert-file");
  const options = allSettings.flatMap(({ name }) => (name.startsWith("tls-") ? (t.take(name) ?? []) : []));
  const replication = t.takeSwitch("tls-replication");
  const cluster = options.find(({ name }) => name === "tls-cluster");
  // One setting covers both kinds of connections, so either directive can enable it.
  const [member, other] = replication?.value === "yes" ? [replication, cluster] : [cluster, replication];
  t.report(other, unneeded("tls-cluster covers all connections between members"));
  for (const option of [...options.filter((each) => each !== cluster), ...(member ? [member] : [])]) {
    // Redis' default for tls-auth-clients is yes, even without TLS.
    const isDefault = /^(?:no)?$/i.test(option.value) || option.name.startsWith("tls-auth-clients");
    if (isDefault && !t.given.isOn("tls-cert-file")) t.report(option, unneeded("TLS is not enabled"));
    else t.apply(option, option === member ? "tls-cluster" : option.name);
  }
  const cause = tlsPort ?? certificate ?? options[0];
  if (cause !== undefined && t.given.isOn("tls-cert-file"))
    t.given.imply(cause, "tls-auth-clients-user", "off", "which is the default of Redis");
}

function translateAnnounce(t: Translation): void {
  const [host, ...otherHosts] = announcedHosts.flatMap((name) => t.take(name) ?? []).filter(isSet);
  const [port, ...otherPorts] = announcedPorts.flatMap((name) => t.take(name) ?? []).filter(isSet);
  for (const other of [...otherHosts, ...otherPorts])
    t.report(other, unapplied("a node advertises one client address; set it with announce"));
  if (host === undefined) {
    t.report(port, unapplied("set the host and the port together, with announce"));
    return;
  }
  const listenPort = /\d+\s*$/.exec(String((t.given.get("port") ?? t.given.get("listen"))?.value))?.[0];
  t.apply(
    host,
    "announce",
    formatAddress({ host: host.value, port: Number(port?.value ?? listenPort ?? 6379) }),
  );
}

/** Whether an option has a value other than Redis' two ways to write "not set". */
function isSet({ value }: Option): boolean {
  return value !== "" && value !== "0";
}

function translateMode(t: Translation): void {
  const enabled = t.takeSwitch("cluster-enabled");
  const databases = t.take("cluster-databases");
  if (
    enabled?.value === "yes" &&
    Number(databases?.value) > Number(t.given.get("databases")?.value ?? defaults.databases)
  )
    t.given.set("databases", databases!);
  else t.report(databases, unneeded("databases applies to a cluster too"));
  if (enabled?.value === "yes" && !t.given.isClustered)
    t.report(
      enabled,
      refused("list the members with cluster, such as `cluster n1=HOST:PORT,n2=…`, or name one with join"),
    );
  else t.apply(enabled, "redis-mode", enabled?.value === "yes" ? "cluster" : "standalone");
}

function translatePersistence(t: Translation, directives: readonly Directive[]): void {
  const { given } = t;
  const [directory, appendonly, fsync] = [t.take("dir"), t.takeSwitch("appendonly"), t.take("appendfsync")];
  const lastValue = (name: string): string | undefined =>
    directives.findLast((directive) => directive.name === name)?.args.join(" ");
  // The stock file says "./", and the default keeps kvorum's files together in a subdirectory of that.
  const isDefault = directory === undefined || /^\.\/?$/.test(directory.value);
  const data = isDefault ? `kvorum-data/${given.get("id")?.value ?? "n1"}` : directory.value;
  if (directives.length > 0 && !given.isOn("memory", "cache")) {
    const nameOf = (name: keyof typeof redisFileNames): string => lastValue(name) ?? redisFileNames[name];
    const [aof, rdb] = [[nameOf("appenddirname"), nameOf("appendfilename")], nameOf("dbfilename")];
    const names = appendonly?.value === "yes" ? [...aof, rdb] : [rdb, ...aof];
    given.foreignDirectories.push({ program: "Redis", path: directory?.value ?? ".", names, flag: "--dir" });
  }
  const needsDisk = given.isClustered || given.has("data", "fsync", "backup-dir") || hasNodeData(data);
  if (lastValue("save") === "" && appendonly?.value !== "yes" && !needsDisk) {
    const save = directives.findLast(({ name }) => name === "save")!;
    t.given.imply(save, "memory", "true", "because both save and appendonly are off");
  }
  const isInMemory = given.isOn("memory", "cache");
  if (appendonly?.value === "yes" && isInMemory)
    t.report(appendonly, unapplied("memory or cache is set, so nothing is written to disk"));
  else t.report(appendonly, unneeded("every write is logged to disk unless memory is set (see fsync)"));
  if (isInMemory || appendonly?.value !== "yes")
    t.report(fsync, unneeded("Redis uses it only with appendonly yes (see fsync)"));
  else if (given.isOn("cluster", "join"))
    t.report(fsync, unneeded("the voters of a cluster sync every write"));
  else t.apply(fsync, "fsync");
  t.applyDirectory(directory, data);
}
