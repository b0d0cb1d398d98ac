import { isIP } from "node:net";

/** The files that configure the resolver of the C library, and the name of the machine. */
export interface ResolverFiles {
  readonly nsswitch: string;
  readonly hosts: string;
  readonly resolv: string;
  readonly hostname: string;
}

/** What the C library would do to resolve one name. */
export interface LookupPlan {
  /** The addresses that the hosts file lists for the name. If there are any, DNS is not queried. */
  readonly listed: readonly string[];
  /** The names to query in order, until one has an address. */
  readonly candidates: readonly string[];
  /** The timeout of one query to one server. */
  readonly timeoutMs: number;
  /** How often each server is queried. */
  readonly attempts: number;
}

/**
 * Returns how to resolve `host` with the hosts file and DNS, or undefined if the C library might get another
 * result, such as from mDNS or LDAP.
 */
export function planLookup(host: string, files: ResolverFiles): LookupPlan | undefined {
  const name = host.toLowerCase();
  if (!/^[\w.-]+$/.test(name) || shortIpv4.test(name)) return undefined;
  const lines = linesOf(files.resolv);
  const valuesOf = (keyword: string): string[] =>
    lines.flatMap(([first, ...values]) => (first === keyword ? values : []));
  const options = valuesOf("options");
  if (valuesOf("sortlist").length > 0 || !options.every((option) => knownOption.test(option)))
    return undefined;
  const sources = sourcesOf(files.nsswitch).filter(
    (source) => !defersToDns(source, name.replace(/\.$/, ""), files.hostname, valuesOf("nameserver")),
  );
  if (sources.join(" ") !== "files dns") return undefined;

  const numberOf = (option: string, standard: number): number =>
    Number(options.findLast((one) => one.startsWith(`${option}:`))?.split(":")[1] ?? standard);
  const searchLine = lines.findLast(([first]) => first === "search" || first === "domain");
  const domains = searchLine?.slice(1) ?? /\.(.+)/.exec(files.hostname)?.slice(1) ?? [];
  return {
    listed: listedAddresses(name, files.hosts),
    candidates: candidatesOf(name, domains, numberOf("ndots", 1)),
    // The defaults and maximums are those of resolv.conf(5).
    timeoutMs: 1000 * Math.min(Math.max(numberOf("timeout", 5), 1), 30),
    attempts: Math.min(Math.max(numberOf("attempts", 2), 1), 5),
  };
}

/** The forms of an IPv4 address that only the C library reads, such as 127.1 and 0x7f000001. */
const shortIpv4 = /^(?:0x[\da-f]+|\d+)(?:\.(?:0x[\da-f]+|\d+))*$/;
/** The options of resolv.conf that are implemented here or by c-ares, or that do not affect the result. */
const knownOption =
  /^(?:(?:ndots|timeout|attempts):\d+|rotate|use-vc|edns0|trust-ad|single-request(?:-reopen)?|no-reload)$/;

/** Returns the words of each line of resolv.conf. */
function linesOf(text: string): string[][] {
  return text.split("\n").map((line) => line.replace(/[#;].*/s, "").match(/\S+/g) ?? []);
}

/** Returns the sources of host names in nsswitch.conf, each with its actions, as in "resolve [!UNAVAIL=return]". */
function sourcesOf(nsswitch: string): string[] {
  const line = /^\s*hosts:([^#\n]*)/m.exec(nsswitch)?.[1] ?? "files dns";
  return line.match(/[^\s[]+(?:\s*\[.*?\])?/g) ?? [];
}

/** Whether a source of nsswitch.conf leaves `name` to the other sources, or answers as DNS does. */
function defersToDns(source: string, name: string, hostname: string, servers: readonly string[]): boolean {
  const isOwn = name === hostname.toLowerCase() || /^_|(?:^|\.)localhost(?:\.localdomain)?$/.test(name);
  const isMulticast = name.endsWith(".local");
  if (/^myhostname\b/.test(source)) return !isOwn;
  if (/^mdns[46]?_minimal\b/.test(source)) return !isMulticast;
  // systemd-resolved serves the same answers as DNS at this address, except for names that it multicasts.
  if (/^resolve\b/.test(source))
    return servers.join() === "127.0.0.53" && name.includes(".") && !isMulticast && !isOwn;
  return false;
}

function listedAddresses(name: string, hosts: string): string[] {
  const line = new RegExp(
    `^[ \\t]*([^\\s#]+)(?:[ \\t][^#\\n]*)?[ \\t]${name.replaceAll(".", "\\.")}(?![^\\s#])`,
    "gim",
  );
  const addresses = [...hosts.matchAll(line)].map(([, address]) => address!);
  return [...new Set(addresses)].filter((address) => isIP(address) !== 0);
}

/** Applies the search domains. A name with at least `ndots` dots is first tried as it is. */
function candidatesOf(name: string, domains: readonly string[], ndots: number): string[] {
  if (name.endsWith(".")) return [name];
  const searched = domains.map((domain) => `${name}.${domain}`.replace(/\.+$/, ""));
  return [...new Set(name.split(".").length > ndots ? [name, ...searched] : [...searched, name])];
}
