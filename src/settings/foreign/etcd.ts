import { type Address, formatAddress, isLoopback, parseAddress, widestAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { quoted } from "../config-error.ts";
import { durationWarnings, parseDuration } from "../durations.ts";
import type { GivenValues } from "../given-values.ts";
import { formatListenAddress } from "../listen-addresses.ts";
import {
  type Directive,
  emptyValue,
  type Option,
  refused,
  ruleFor,
  sameBehavior,
  Translation,
  unapplied,
  unneeded,
} from "./directive.ts";
import { etcdRules } from "./etcd-rules.ts";
import { etcdFileNames } from "./foreign-data.ts";

/** The options of etcd that are translated, each with the setting that it affects. */
export const etcdCounterparts: ReadonlyMap<string, string> = new Map([
  ["name", "id"],
  ["data-dir", "data"],
  ["listen-client-urls", "etcd-listen"],
  ["listen-client-http-urls", "etcd-listen"],
  ["advertise-client-urls", "etcd-announce"],
  ["listen-peer-urls", "peer-listen"],
  ["initial-advertise-peer-urls", "peer-announce"],
  ["listen-metrics-urls", "metrics-listen"],
  ["initial-cluster", "cluster"],
  ["initial-cluster-state", "join"],
  ["election-timeout", "election-timeout"],
  ["quota-backend-bytes", "etcd-quota"],
  ["auto-compaction-mode", "history-age"],
  ["auto-compaction-retention", "history-age"],
  ["max-request-bytes", "etcd-max-request-bytes"],
  ["max-txn-ops", "etcd-max-txn-ops"],
  ["watch-progress-notify-interval", "etcd-progress-interval"],
  ["log-level", "loglevel"],
  ["debug", "loglevel"],
  ["cert-file", "tls-cert-file"],
  ["key-file", "tls-key-file"],
  ["trusted-ca-file", "tls-ca-cert-file"],
  ["client-cert-auth", "tls-auth-clients"],
  ["peer-cert-file", "tls-peer-cert-file"],
  ["peer-key-file", "tls-peer-key-file"],
  ["peer-trusted-ca-file", "tls-peer-ca-cert-file"],
  ["peer-client-cert-auth", "tls-cluster"],
  ["peer-cert-allowed-cn", "tls-member-names"],
  ["peer-cert-allowed-hostname", "tls-member-names"],
]);

export function isEtcdOption(name: string): boolean {
  return etcdCounterparts.has(stableName(name)) || ruleFor(etcdRules, stableName(name)) !== undefined;
}

/** etcd 3.6 has dropped the prefix "experimental-" from many options. */
function stableName(name: string): string {
  return name.replace(/^experimental-/, "");
}

/** Applies or reports etcd's options. */
export function translateEtcd(directives: readonly Directive[], given: GivenValues): void {
  const t = new Translation(
    directives.map((directive) => ({ ...directive, name: stableName(directive.name) })),
    given,
  );
  const take = (name: string): Option | undefined => takeSet(t, name);
  const [member, directory] = [take("name"), take("data-dir")];
  t.apply(member, "id");
  t.apply(take("election-timeout"), "election-timeout");
  t.applyDirectory(directory);
  if (directives.length > 0 && !given.isOn("memory", "cache")) {
    const path = directory?.value ?? `${member?.value ?? "default"}.etcd`;
    given.foreignDirectories.push({ program: "etcd", path, names: etcdFileNames, flag: "--data-dir" });
  }
  const client = takeClientUrls(t);
  const [peer, metrics] = ["listen-peer-urls", "listen-metrics-urls"].map(take);
  for (const urls of [client, peer, metrics]) if (urls !== undefined) applyListenUrls(t, urls);
  for (const name of ["advertise-client-urls", "initial-advertise-peer-urls"]) {
    const urls = take(name);
    const address = urls && advertisedAddress(t, urls, urls.value.split(","));
    if (address !== undefined) t.apply(urls, etcdCounterparts.get(name)!, formatAddress(address));
  }
  const members = translateCluster(t);
  translateTls(t, client, peer ?? members);
  if (metrics !== undefined && !isHttps(metrics.value))
    given.imply(metrics, "metrics-plain", "true", "according to the metrics URLs");
  translateStorage(t);
  translateLimits(t);
  translateLogging(t);
  for (const name of t.finish(etcdRules))
    t.reject(t.takeAll(name)[0]!, "there is no such option in etcd or kvorum");
}

/** Takes an option unless it is empty, which means in etcd that it is not set. */
function takeSet(t: Translation, name: string): Option | undefined {
  const option = t.take(name);
  if (option?.value !== "") return option;
  t.report(option, emptyValue);
  return undefined;
}

/** Takes the URLs for gRPC and for HTTP as one list, because every address of the etcd port serves both. */
function takeClientUrls(t: Translation): Option | undefined {
  const [grpc, http] = [takeSet(t, "listen-client-urls"), takeSet(t, "listen-client-http-urls")];
  if (http === undefined) return grpc;
  return { ...(grpc ?? http), value: `${grpc?.value ?? "http://localhost:2379"},${http.value}` };
}

function isHttps(urls: string): boolean {
  return /https:/i.test(urls);
}

function applyListenUrls(t: Translation, option: Option): void {
  const setting = etcdCounterparts.get(option.name)!;
  const urls = option.value.split(",");
  const isMixed = urls.some(isHttps) && !urls.every(isHttps);
  const isPeer = setting === "peer-listen";
  if (isMixed && isPeer)
    t.given.warnings.push(
      `${option.name} (${option.source}): members must use TLS at the http URLs too; --tls-cluster optional allows both`,
    );
  const addresses = parseUrls(t, option, urls)?.map(({ host, port }, i) =>
    formatListenAddress({
      // etcd listens on the IPv4 address of localhost, while Node.js may choose the IPv6 one.
      host: host === "localhost" ? "127.0.0.1" : host,
      port,
      ...(isMixed && !isPeer && !isHttps(urls[i]!) && { allowsPlain: true }),
    }),
  );
  if (addresses !== undefined) t.apply(option, setting, addresses.join(","));
}

/** Returns the addresses of URLs, or reports a problem. */
function parseUrls(t: Translation, option: Option, urls: readonly string[]): Address[] | undefined {
  const addresses = urls.map((url) => parseAddress(/^\s*https?:\/\/([^/\s]*)\/?\s*$/i.exec(url)?.[1] ?? ""));
  if (addresses.every((address) => address !== undefined)) return addresses;
  t.reject(
    option,
    `expected URLs such as http://10.0.0.1:2379, got ${quoted(option.value)}; or use --${etcdCounterparts.get(option.name)}`,
  );
  return undefined;
}

/** Returns the one address that a member advertises for a list of URLs. Warns if other machines could have used another. */
function advertisedAddress(t: Translation, option: Option, urls: readonly string[]): Address | undefined {
  const addresses = parseUrls(t, option, urls);
  if (addresses === undefined) return undefined;
  const main = widestAddress(addresses);
  const others = addresses.filter((address) => formatAddress(address) !== formatAddress(main));
  const label = `${option.name} (${option.source})`;
  const text = `a member advertises one address, so ${formatAddress(main)} is used without ${others.map(formatAddress).join(", ")}`;
  if (others.some(({ host }) => !isLoopback(host))) t.given.warnings.push(`${label}: ${text}`);
  else if (others.length > 0) t.given.note(label, text);
  return main;
}

/** Translates the list of members, and returns its option. */
function translateCluster(t: Translation): Option | undefined {
  const [list, state] = [takeSet(t, "initial-cluster"), takeSet(t, "initial-cluster-state")];
  // As in etcd, empty items are ignored in this list, but not in lists of URLs.
  const items = list?.value.split(",").filter((item) => item.trim() !== "") ?? [];
  const joins = t.given.isOn("join", "replica-of");
  if (state?.value.toLowerCase() === "new" || joins || items.length > 1)
    t.report(
      state,
      unneeded("a node joins the cluster of the listed members if they have one, or else founds it"),
    );
  else t.report(state, refused("list the other members with --initial-cluster, or name one with --join"));
  if (list === undefined) return undefined;
  if (joins) {
    t.report(list, unneeded("a node that joins a cluster learns its members"));
    return list;
  }
  // etcd repeats a name for each URL of a member.
  const urlsByName = new Map<string, string[]>();
  for (const member of items.length > 0 ? items : [list.value]) {
    const [name = "", url = ""] = member.trim().split("=");
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  }
  const members: string[] = [];
  for (const [name, urls] of urlsByName) {
    const address = advertisedAddress(t, list, urls);
    if (address === undefined) return list;
    members.push(`${name}=${formatAddress(address)}`);
  }
  if (members.length === 1 && t.given.isOn("memory", "cache")) {
    t.report(list, unneeded("the node keeps its data in memory"));
    return list;
  }
  t.apply(list, "cluster", members.join(","));
  if (urlsByName.has("default")) t.given.imply(list, "id", "default", asInEtcd);
  else if (members.length === 1) t.given.imply(list, "id", [...urlsByName.keys()][0]!, "the only member");
  if (!t.given.has("id") && !urlsByName.has("n1"))
    t.reject(list, "as with --cluster, say which member this node is, with --name or --id");
  t.given.imply(list, "peer-listen", "127.0.0.1:2380", asInEtcd);
  return list;
}

const asInEtcd = "which is the default of etcd";

/** `client` and `peer` are the options whose URLs say whether each kind of connection uses TLS. */
function translateTls(t: Translation, client: Option | undefined, peer: Option | undefined): void {
  const [cert, key, ca, peerCert, peerKey, peerCa] = ["", "peer-"].flatMap((prefix) =>
    ["cert-file", "key-file", "trusted-ca-file"].map((name) => takeSet(t, prefix + name)),
  );
  const [auth, peerAuth] = [t.takeSwitch("client-cert-auth"), t.takeSwitch("peer-client-cert-auth")];
  t.apply(cert ?? peerCert, "tls-cert-file");
  t.apply(cert === undefined ? peerKey : key, "tls-key-file");
  t.apply(ca ?? peerCa, "tls-ca-cert-file");
  const shared = unneeded("clients and members use the same file");
  if (cert === undefined) t.report(key, refused("its certificate is missing; set --cert-file"));
  else if (peerCert === undefined || peerCert.value === cert.value)
    for (const same of [peerCert, peerKey]) t.report(same, shared);
  else {
    t.apply(peerCert, "tls-peer-cert-file");
    t.apply(peerKey, "tls-peer-key-file");
  }
  if (ca?.value === peerCa?.value) t.report(peerCa, shared);
  else if (ca !== undefined) t.apply(peerCa, "tls-peer-ca-cert-file");
  // As in etcd, a CA file alone also makes client certificates mandatory.
  const verifies = auth?.value === "yes" ? auth : ca;
  t.apply(verifies, "tls-auth-clients", "yes");
  if (verifies !== undefined && verifies !== auth)
    t.given.imply(verifies, "tls-auth-clients-user", "off", "as in etcd without client-cert-auth");
  for (const other of [auth, peerAuth])
    if (other !== verifies) t.report(other, unneeded("certificates are verified if there is a CA file"));
  const names = ["peer-cert-allowed-cn", "peer-cert-allowed-hostname"].flatMap(
    (name) => takeSet(t, name) ?? [],
  );
  t.apply(names[0], "tls-member-names", names.map(({ value }) => value).join(","));

  const usesTls = (option: Option | undefined): option is Option => isHttps(option?.value ?? "");
  if (!t.given.isOn("tls-cert-file")) {
    for (const urls of [client, peer].filter(usesTls))
      t.reject(urls, "https needs a certificate; set --cert-file and --key-file");
    return;
  }
  if (client !== undefined) {
    const plain = client.value.split(",").filter((url) => !isHttps(url));
    const isLocal = plain.every((url) => /\/\/(?:localhost|127\.[\d.]+|\[::1\]):/i.test(url));
    t.given.imply(
      client,
      "tls-plain",
      plain.length === 0 ? "no" : isLocal || isHttps(client.value) ? "local" : "yes",
      "according to the client URLs",
    );
  }
  if (!usesTls(peer)) return;
  t.given.imply(peer, "tls-cluster", "yes", "according to the peer URLs");
  if (peerCa !== undefined)
    t.given.imply(
      peerCa,
      "tls-member-names",
      "@servers",
      "so every server certificate from the peer CA is a member's",
    );
}

function translateLimits(t: Translation): void {
  for (const name of ["max-request-bytes", "max-txn-ops"]) {
    const option = takeSet(t, name);
    if (option?.value === "0") t.report(option, unneeded("kvorum has etcd's default limit"));
    else t.apply(option, etcdCounterparts.get(name)!);
  }
  const interval = takeSet(t, "watch-progress-notify-interval");
  if (interval === undefined) return;
  t.given.warnings.push(...durationWarnings(`${interval.name} (${interval.source})`, interval.value));
  // etcd's YAML has durations in nanoseconds.
  const ms = /^\d+$/.test(interval.value)
    ? Number(interval.value) / 1e6
    : parseDuration(interval.value, "milliseconds");
  if (ms === 0) t.report(interval, sameBehavior);
  else
    t.apply(
      interval,
      "etcd-progress-interval",
      ms === undefined ? interval.value : String(Math.max(Math.ceil(ms), limits.etcdProgressMsMin)),
    );
}

function translateStorage(t: Translation): void {
  const quota = takeSet(t, "quota-backend-bytes");
  if (quota?.value === "0") t.report(quota, unneeded("--etcd-quota has its own default"));
  // A negative value disables etcd's quota.
  else t.apply(quota, "etcd-quota", quota?.value.replace(/^-\d+$/, "0"));
  if (quota !== undefined && /^[1-9]/.test(quota.value) && !t.given.isOn("etcd-database"))
    t.given.warnings.push(
      `${quota.name} (${quota.source}) limits only a database that is reserved for etcd clients; add --etcd-database 15, or set --maxmemory`,
    );
  const [mode, retention] = [takeSet(t, "auto-compaction-mode"), takeSet(t, "auto-compaction-retention")];
  if (mode === undefined || mode.value.toLowerCase() === "periodic") {
    t.report(mode, sameBehavior);
    if (retention !== undefined)
      t.given.warnings.push(...durationWarnings(`${retention.name} (${retention.source})`, retention.value));
    // A number without a unit means hours.
    const seconds = retention && parseDuration(retention.value.replace(/^\d+$/, "$&h"), "seconds");
    t.apply(retention, "history-age", seconds === undefined ? retention?.value : String(Math.ceil(seconds)));
  } else if (mode.value.toLowerCase() === "revision" && /^\d+$/.test(retention?.value ?? "0")) {
    t.report(mode, sameBehavior);
    t.apply(retention, "history-revisions");
  } else
    for (const option of [mode, retention])
      t.report(
        option,
        unapplied("use the mode periodic with a duration, or the mode revision with a number"),
      );
}

function translateLogging(t: Translation): void {
  const [level, debug] = [takeSet(t, "log-level"), t.takeSwitch("debug")];
  if (debug?.value === "yes") t.apply(debug, "loglevel", "debug");
  else t.report(debug, sameBehavior);
  t.apply(level, "loglevel", level?.value.replace(/^(?:d?panic|fatal)$/i, "error"));
}

/** Applies etcd's defaults to a node that is configured with its options. Call it after all other translations. */
export function implyEtcdDefaults(directives: readonly Directive[], given: GivenValues): void {
  // These two names are also common in other programs, so they do not indicate that etcd clients are expected.
  const cause = directives.find(({ name }) => name !== "data-dir" && name !== "log-level");
  if (cause === undefined) return;
  given.imply(cause, "etcd-listen", "127.0.0.1:2379", asInEtcd);
  given.imply(cause, "history-age", "0", "because etcd does not compact by age unless it is configured to");
  // Members on one machine differ in their etcd ports or loopback hosts, and would all compete for the default Redis port.
  const address = String(given.get("etcd-listen")!.value).split(",")[0]!.trim().replace("http://", "");
  const { host, port } = parseAddress(address) ?? { host: "", port: Number(address || 2379) };
  const isOwnHost = /^127\./.test(host) && host !== "127.0.0.1";
  if ((port !== 2379 || isOwnHost) && !given.has("port", "bind"))
    given.imply(cause, "listen", "127.0.0.1:0", "so Redis clients and the kvorum command get any free port");
}
