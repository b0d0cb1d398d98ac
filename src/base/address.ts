/** An address at which a node listens or to which a client connects. */
export interface Address {
  /**
   * A host name, an IPv4 address, or an IPv6 address without brackets. For a client it may also be the absolute
   * path of a Unix domain socket, with port 0.
   */
  readonly host: string;
  readonly port: number;
}

/** The addresses at which one service listens. `host` and `port` are the main one, which the node advertises. */
export interface ListenAddress extends Address {
  /** Whether this address accepts connections without TLS, regardless of `tls-plain`. */
  readonly allowsPlain?: true;
  /** Whether the address is skipped if the machine does not have it. */
  readonly isOptional?: boolean;
  /** Whether the IPv6 wildcard address excludes IPv4 connections. */
  readonly isIpv6Only?: boolean;
  /** The further addresses, if any. */
  readonly others?: readonly Omit<ListenAddress, "others">[];
}

/** Returns each address of a service, beginning with the main one. */
export function eachAddress({ others = [], ...main }: ListenAddress): ListenAddress[] {
  return [main, ...others];
}

/** Returns the most widely reachable of one or more addresses. */
export function widestAddress<T extends Pick<Address, "host">>(addresses: readonly T[]): T {
  return (
    addresses.find(({ host }) => isWildcardHost(host)) ??
    addresses.find(({ host }) => !isLoopback(host)) ??
    addresses[0]!
  );
}

/**
 * Start of the ephemeral port range used for outgoing connections: 32768 to 60999 on Linux, 49152 and up on
 * macOS and Windows.
 */
export const ephemeralPortsStart = 32_768;

const pattern = /^(?:\[([0-9a-f:.]+(?:%[\w.-]+)?)\]|([a-z0-9._-]+)):(\d{1,5})$/i;

/** Parses HOST:PORT or [IPV6]:PORT. Returns undefined if the text is neither. */
export function parseAddress(text: string): Address | undefined {
  const match = pattern.exec(text);
  if (match === null) return undefined;
  const host = match[1] ?? match[2]!;
  const port = Number(match[3]);
  return port <= 65_535 ? { host, port } : undefined;
}

/** Like `parseAddress`, but also accepts the absolute path of a Unix domain socket. */
export function parseAddressOrPath(text: string): Address | undefined {
  return isSocketPath(text) ? { host: text, port: 0 } : parseAddress(text);
}

export function isSocketPath(host: string): boolean {
  return host.startsWith("/");
}

export function formatAddress({ host, port }: Address): string {
  if (isSocketPath(host)) return host;
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Formats one end of a socket as HOST:PORT. Strips the prefix from IPv4-mapped addresses (::ffff:127.0.0.1)
 * that dual-stack sockets report.
 */
export function formatSocketEnd(host: string | undefined, port: number | undefined): string {
  if (host === undefined) return "?:0";
  return formatAddress({ host: host.replace(/^::ffff:(?=\d+\.)/i, ""), port: port ?? 0 });
}

/**
 * Whether the host is a wildcard address: 0.0.0.0, :: or another spelling of them. Such an address cannot be
 * advertised to others.
 */
export function isWildcardHost(host: string): boolean {
  return /^(?:(?:::ffff:)?0+(?:\.0+){0,3}|[0:]*::[0:]*|0+(?::0+){7})$/i.test(host);
}

/** Whether the host is a loopback address. The only host name accepted as loopback is localhost. */
export function isLoopback(host: string): boolean {
  const name = host.toLowerCase();
  return name === "localhost" || name === "::1" || /^(?:::ffff:)?127(?:\.\d{1,3}){3}$/.test(name);
}
