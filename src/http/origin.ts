import type { IncomingMessage } from "node:http";
import { type Address, isLoopback, parseAddress } from "../base/address.ts";
import type { Stream } from "../platform/net/net.ts";
import { topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";

/**
 * Checks the Origin header: if present, it must be the dashboard of this node or another member. Requests
 * without one are allowed. They come from non-browser clients, or are browser GETs (same-origin requests,
 * navigations) whose response another site cannot read.
 */
export function isAllowedOrigin(server: ServerContext, { headers }: IncomingMessage): boolean {
  const { origin, host = "" } = headers;
  if (origin === undefined) return true;
  const [, scheme, from = ""] = /^(https?):\/\/([^/]+)$/.exec(origin.toLowerCase()) ?? [];
  const defaultPort = scheme === "https" ? 443 : 80;
  const page = parseAddress(withPort(from, defaultPort));
  if (page === undefined) return false;
  const members = topologyOf(server)?.members ?? [];
  const allowed = [
    parseAddress(withPort(host.toLowerCase(), defaultPort)),
    ...members.map(({ http }) => http),
  ];
  return allowed.some((address) => address !== undefined && isSame(address, page));
}

/**
 * Whether the request comes directly from this machine, which gives it full access without a password, as
 * with redis-cli. Proxied requests do not qualify, nor do requests with a non-loopback Host header (DNS
 * rebinding).
 */
export function isLocalRequest({ headers }: IncomingMessage, stream: Stream): boolean {
  const remote = parseAddress(stream.remoteAddress);
  const requestedHost = parseAddress(withPort(headers.host ?? "", 80));
  const isForwarded = headers.forwarded !== undefined || headers["x-forwarded-for"] !== undefined;
  return (
    remote !== undefined &&
    requestedHost !== undefined &&
    isLoopback(remote.host) &&
    isLoopback(requestedHost.host) &&
    !isForwarded
  );
}

/** Appends `port` if `host` has none, since browsers omit the default port. */
function withPort(host: string, port: number): string {
  return /:\d+$/.test(host) ? host : `${host}:${port}`;
}

/** Compares two addresses, treating all loopback hosts as equal. */
function isSame(a: Address, b: Address): boolean {
  return a.port === b.port && (a.host === b.host || (isLoopback(a.host) && isLoopback(b.host)));
}
