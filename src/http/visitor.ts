import type { IncomingMessage } from "node:http";
import { type Address, isLoopback, parseAddress } from "../base/address.ts";
import type { Stream } from "../platform/net/net.ts";
import { standingOf } from "../server/cluster/standing.ts";
import type { ServerContext } from "../server/context.ts";

/**
 * Whether a page may send this request: only the page of this node and of the other members may. A browser names in `Origin` where the
 * page comes from that sends it; programs name nothing.
 */
export function isFromOwnPage(server: ServerContext, { headers }: IncomingMessage): boolean {
  const { origin, host = "" } = headers;
  if (origin === undefined) return true;
  const [, scheme, from = ""] = /^(https?):\/\/([^/]+)$/.exec(origin.toLowerCase()) ?? [];
  const usualPort = scheme === "https" ? 443 : 80;
  const page = parseAddress(withPort(from, usualPort));
  if (page === undefined) return false;
  const members = standingOf(server)?.members ?? [];
  const places = [parseAddress(withPort(host.toLowerCase(), usualPort)), ...members.map(({ http }) => http)];
  return places.some((place) => place !== undefined && isSame(place, page));
}

/**
 * Whether somebody without a password may do everything, as with redis-cli: a browser on the same machine. Neither one that comes
 * through a proxy, nor the page of a stranger whose name has been made to lead to this machine.
 */
export function isAtHome({ headers }: IncomingMessage, stream: Stream): boolean {
  const remote = parseAddress(stream.remoteAddress);
  const asked = parseAddress(withPort(headers.host ?? "", 80));
  const isForwarded = headers.forwarded !== undefined || headers["x-forwarded-for"] !== undefined;
  return (
    remote !== undefined &&
    asked !== undefined &&
    isLoopback(remote.host) &&
    isLoopback(asked.host) &&
    !isForwarded
  );
}

/** A browser leaves the usual port away. */
function withPort(host: string, port: number): string {
  return /:\d+$/.test(host) ? host : `${host}:${port}`;
}

/** All names of this machine for itself are one. */
function isSame(a: Address, b: Address): boolean {
  return a.port === b.port && (a.host === b.host || (isLoopback(a.host) && isLoopback(b.host)));
}
