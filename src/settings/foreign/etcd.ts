import { type Address, formatAddress, isLoopback, isWildcardHost, parseAddress } from "../../base/address.ts";
import { parseDuration } from "../durations.ts";
import type { GivenValues } from "../given-values.ts";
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

/** The options of etcd that are translated, each with the setting that it affects. */
export const etcdCounterparts: ReadonlyMap<string, string> = new Map([
  ["name", "id"],
  ["data-dir", "data"],
  ["listen-client-urls", "etcd-listen"],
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
  ["log-level", "loglevel"],
  ["debug", "loglevel"],
  ["cert-file", "tls-cert-file"],
  ["key-file", "tls-key-file"],
  ["trusted-ca-file", "tls-ca-cert-file"],
  ["client-cert-auth", "tls-auth-clients"],
  ["peer-cert-file", "tls-cert-file"],
  ["peer-key-file", "tls-key-file"],
  ["peer-trusted-ca-file", "tls-ca-cert-file"],
  ["peer-client-cert-auth", "tls-cluster"],
  ["peer-cert-allowed-cn", "tls-member-names"],
  ["peer-cert-allowed-hostname", "tls-member-names"],
]);

export function isEtcdOption(name: string): boolean {
  return etcdCounterparts.has(name) || ruleFor(etcdRules, stableName(name)) !== undefined;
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
  t.apply(take("name"), "id");
  t.apply(take("election-timeout"), "election-timeout");
  const directory = take("data-dir");
  if (directory !== undefined)
    t.applyDirectory(
      directory,
      ["member"],
      "copy the keys from a running etcd with `kvorum import etcd://HOST:PORT`",
    );
  const [client, peer] = ["listen-client-urls", "listen-peer-urls"].map((name) => applyUrls(t, name));
  for (const name of ["advertise-client-urls", "initial-advertise-peer-urls"]) applyUrls(t, name);
  const metrics = applyUrls(t, "listen-metrics-urls");
  const members = translateCluster(t);
  translateTls(t, client, peer ?? members);
  // Only one of several URLs is used, so a single https among them requires TLS.
  if (metrics !== undefined && !/https:/i.test(metrics.value))
    given.imply(metrics, "metrics-plain", "true", "according to the metrics URLs");
  translateStorage(t);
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

/** Applies a list of URLs to the setting for its one address, and returns the option. */
function applyUrls(t: Translation, name: string): Option | undefined {
  const option = takeSet(t, name);
  if (option === undefined) return undefined;
  const setting = etcdCounterparts.get(name)!;
  const address = selectAddress(t, option, option.value.split(","));
  if (address === undefined) return undefined;
  // etcd listens on the IPv4 address of localhost, while Node.js may choose the IPv6 one.
  const host = setting.endsWith("-listen") && address.host === "localhost" ? "127.0.0.1" : address.host;
  t.apply(option, setting, formatAddress({ host, port: address.port }));
  return option;
}

/**
 * Returns the one address that replaces a list of URLs, or reports a problem. etcd's usual pair of a public and
 * a loopback URL becomes the public address.
 */
function selectAddress(t: Translation, option: Option, urls: readonly string[]): Address | undefined {
  const flag = `--${etcdCounterparts.get(option.name)}`;
  const parsed = urls.map((url) => parseAddress(/^\s*https?:\/\/([^/\s]*)\/?\s*$/i.exec(url)?.[1] ?? ""));
  const addresses = parsed.filter((address) => address !== undefined);
  if (addresses.length < urls.length) {
    t.reject(
      option,
      `expected URLs such as http://10.0.0.1:2379, got ${JSON.stringify(option.value)}; or use ${flag}`,
    );
    return undefined;
  }
  const main =
    addresses.find(({ host }) => isWildcardHost(host)) ??
    addresses.find(({ host }) => !isLoopback(host)) ??
    addresses[0]!;
  const missing = addresses.filter(
    ({ host, port }) => port !== main.port || (host !== main.host && !isWildcardHost(main.host)),
  );
  if (missing.length === 0) return main;
  const others = missing.map(formatAddress).join(", ");
  const advice = flag.endsWith("-listen") ? `; ${flag} 0.0.0.0:${main.port} listens on all addresses` : "";
  t.given.warnings.push(
    `${option.name} (${option.source}): ${flag} takes one address, so ${formatAddress(main)} is used without ${others}${advice}`,
  );
  return main;
}

/** Translates the list of members, and returns its option. */
function translateCluster(t: Translation): Option | undefined {
  const [list, state] = [takeSet(t, "initial-cluster"), takeSet(t, "initial-cluster-state")];
  const joins = t.given.isOn("join", "replica-of");
  if (state?.value.toLowerCase() === "new" || joins || list?.value.includes(","))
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
  for (const member of list.value.split(",")) {
    const [name = "", url = ""] = member.trim().split("=");
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  }
  const members: string[] = [];
  for (const [name, urls] of urlsByName) {
    const address = selectAddress(t, list, urls);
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
  const shared = "a node has one certificate for clients and members";
  if (cert === undefined) t.report(key, refused("its certificate is missing; set --cert-file"));
  else if (peerCert?.value === cert.value)
    for (const same of [peerCert, peerKey]) t.report(same, unneeded(shared));
  else
    for (const other of [peerCert, peerKey]) t.report(other, unapplied(`${shared}, so --cert-file is used`));
  if (ca !== undefined && peerCa !== undefined)
    t.report(
      peerCa,
      ca.value === peerCa.value
        ? unneeded(shared)
        : refused(
            "one file has the CAs of clients and members; concatenate both, and name the members with --tls-member-names",
          ),
    );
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

  const usesTls = (option: Option | undefined): option is Option => /https:/i.test(option?.value ?? "");
  if (!t.given.isOn("tls-cert-file")) {
    for (const urls of [client, peer].filter(usesTls))
      t.reject(urls, "https needs a certificate; set --cert-file and --key-file");
    return;
  }
  if (client !== undefined) {
    const plain = client.value.split(",").filter((url) => !/https:/i.test(url));
    const isLocal = plain.every((url) => /\/\/(?:localhost|127\.[\d.]+|\[::1\]):/i.test(url));
    t.given.imply(
      client,
      "tls-plain",
      plain.length === 0 ? "no" : isLocal ? "local" : "yes",
      "according to the client URLs",
    );
  }
  if (!usesTls(peer)) return;
  t.given.imply(peer, "tls-cluster", "yes", "according to the peer URLs");
  if (!t.given.has("tls-member-names"))
    t.given.note("tls-member-names", "not set, so the certificates of all members must have the same CN");
}

function translateStorage(t: Translation): void {
  const quota = takeSet(t, "quota-backend-bytes");
  if (quota?.value === "0") t.report(quota, unneeded("--etcd-quota has its own default"));
  else t.apply(quota, "etcd-quota");
  if (quota !== undefined && quota.value !== "0" && !t.given.isOn("etcd-database"))
    t.given.warnings.push(
      `${quota.name} (${quota.source}) limits only a database that is reserved for etcd clients; add --etcd-database 15, or set --maxmemory`,
    );
  const [mode, retention] = [takeSet(t, "auto-compaction-mode"), takeSet(t, "auto-compaction-retention")];
  if (mode === undefined || mode.value.toLowerCase() === "periodic") {
    t.report(mode, sameBehavior);
    // A number without a unit means hours.
    const seconds = retention && parseDuration(retention.value.replace(/^\d+$/, "$&h"), "seconds");
    t.apply(retention, "history-age", seconds === undefined ? retention?.value : String(Math.ceil(seconds)));
  } else
    for (const option of [mode, retention])
      t.report(
        option,
        unapplied("the history is limited by --history-age and --history-size, not by revisions"),
      );
}

function translateLogging(t: Translation): void {
  const [level, debug] = [takeSet(t, "log-level"), t.takeSwitch("debug")];
  if (debug?.value === "yes") t.apply(debug, "loglevel", "debug");
  else t.report(debug, sameBehavior);
  t.apply(level, "loglevel", level?.value.replace(/^(?:d?panic|fatal)$/i, "error"));
}

/** Opens the etcd port of a node that is configured with etcd's options. Call it after all other translations. */
export function implyEtcdPorts(directives: readonly Directive[], given: GivenValues): void {
  // These two names are also common in other programs, so they do not indicate that etcd clients are expected.
  const cause = directives.find(({ name }) => name !== "data-dir" && name !== "log-level");
  if (cause === undefined) return;
  given.imply(cause, "etcd-listen", "127.0.0.1:2379", asInEtcd);
  // Members on one machine differ in their etcd ports or loopback hosts, and would all compete for the default Redis port.
  const address = String(given.get("etcd-listen")!.value).trim();
  const { host, port } = parseAddress(address) ?? { host: "", port: Number(address || 2379) };
  const isOwnHost = /^127\./.test(host) && host !== "127.0.0.1";
  if ((port !== 2379 || isOwnHost) && !given.has("port", "bind"))
    given.imply(cause, "listen", "127.0.0.1:0", "so Redis clients and the kvorum command get any free port");
}
