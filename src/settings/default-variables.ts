import { formatAddress, isWildcardHost, type ListenAddress } from "../base/address.ts";
import { hasIpv6Loopback } from "../platform/net/ipv6.ts";
import { bindAddressesOf, bindCovers } from "./bind-addresses.ts";
import { hasNodeData } from "./foreign/directive.ts";
import { type GivenValues, ranks } from "./given-values.ts";
import { type SettingValues, settings } from "./table.ts";
import { parseNodeList } from "./types.ts";
import { defaultVariableOf, type Environment, isOptionalPortVariable } from "./variables.ts";

/**
 * Applies the KVORUM_DEFAULT_… variables, with which a container image replaces the built-in defaults. Call it
 * after all other sources have been read, because they take precedence.
 */
export function applyDefaultVariables(environment: Environment, given: GivenValues): void {
  for (const { name, variable, perMember } of settings) {
    const source = defaultVariableOf(variable);
    const value = environment[source];
    if (!value) continue;
    // An empty variable selects the built-in default. That of a port also replaces one that etcd's options imply.
    if (environment[variable] === "") {
      if (isOptionalPortVariable(variable)) given.setDefault(name, "", variable);
    } else if (name === "data") applyDirectory(value, source, given);
    else given.setDefault(name, perMember === "listen" ? usableAddress(value) : value, source);
  }
}

/** Replaces [::] by 0.0.0.0 on a machine without IPv6, where the members of shards could not connect to it. */
function usableAddress(address: string): string {
  return address.startsWith("[::]:") && !hasIpv6Loopback() ? address.replace("[::]", "0.0.0.0") : address;
}

/**
 * The images of earlier releases overrode the directory of a configuration file or of ETCD_DATA_DIR. A node that
 * was started that way keeps its data instead of starting empty.
 */
function applyDirectory(directory: string, source: string, given: GivenValues): void {
  // A redis.conf without persistence implies `memory`, but not for a node that has data.
  if (given.has("memory") && hasNodeData(directory)) given.setDefault("memory", "false", source);
  if (given.isOn("memory", "cache")) return;
  given.setDefault("data", directory, source);
  const data = given.get("data")!;
  const wasOverridden =
    data.rank === ranks.file || ["ETCD_DATA_DIR", "KVORUM_DATA_DIR"].includes(data.source);
  if (!wasOverridden || !hasNodeData(directory) || hasNodeData(String(data.value))) return;
  given.warnings.push(
    `data (${data.source}) is not applied: the node has its data in ${directory}; stop it and move the files to ${data.value}`,
  );
  given.set("data", { value: directory, source, rank: ranks.implied });
}

/**
 * Completes the addresses of a member that is configured with etcd's options, and whose default addresses are
 * wildcards. It listens on the peer port at which it is listed, and advertises its Redis port at the same host.
 */
export function completeDefaultAddresses(values: SettingValues, given: GivenValues): void {
  const { id, listen, peerListen, peerAnnounce, cluster } = values;
  const own = peerAnnounce || parseNodeList(cluster)!.get(id);
  if (own === undefined || given.has("announce") || isWildcardHost(own.host)) return;
  if (peerListen && isWildcardHost(peerListen.host) && given.get("peer-listen")?.rank === ranks.implied)
    values.peerListen = { ...peerListen, port: own.port };
  if (!isWildcardHost(listen.host) || listen.port === 0 || given.get("listen")?.rank !== ranks.implied)
    return;
  values.announce = { host: own.host, port: listen.port };
  given.imply(
    given.get(peerAnnounce ? "peer-announce" : "cluster")!,
    "announce",
    formatAddress(values.announce),
    "the host of the peer URL",
  );
}

/**
 * Moves the ports whose default is a wildcard address to the addresses of `bind`, which are those of the client port.
 * Returns the names of all listen settings whose address derives from `bind`.
 */
export function bindDefaultAddresses(values: SettingValues, given: GivenValues): string[] {
  const { bind, listen } = values;
  const cause = given.get("listen");
  const hasPeerPort = values.shards > 0 || !given.isOn("memory", "cache");
  const bound = hasPeerPort && values.peerListen === "" ? ["peer-listen"] : [];
  for (const { name, key, perMember } of settings) {
    const [entry, address] = [given.get(name), values[key] as ListenAddress];
    if (perMember !== "listen" || name === "listen" || entry?.rank !== ranks.implied) continue;
    if (!address || !isWildcardHost(address.host)) continue;
    bound.push(name);
    if (cause === undefined || cause.rank === ranks.implied) continue;
    const all = bindAddressesOf(bind).map((each) => ({ ...each, port: address.port }));
    const main = all.find(({ host }) => host === listen.host);
    const others: ListenAddress[] = all.filter((each) => each !== main);
    // The health check of a container connects to 127.0.0.1. Whoever can do that also reaches the other addresses.
    if (name === "http-listen" && !bindCovers(bind, "127.0.0.1") && !bindCovers(bind, "localhost"))
      others.push({ host: "127.0.0.1", port: address.port });
    Object.assign(values, { [key]: { ...main, others } });
    given.set(name, { ...entry, source: `${entry.source}, ${cause.source}` });
  }
  return bound;
}
