import type { ServerContext } from "../server/context.ts";

/**
 * Rejection counts since the node started, by reason. `text` is the description displayed after the count.
 */
export type Refusals = ReadonlyMap<string, { readonly count: number; readonly text: string }>;

/** Returns the number of connections that the node has rejected or closed on all client ports, by reason. */
export function endedConnectionsOf({
  stats,
  parts,
}: ServerContext): [reason: string, count: number, text: string][] {
  const { handshake = 0, plain = 0, address = 0 } = parts.tls?.refusals ?? {};
  return [
    [
      "maxclients",
      stats.rejectedClients - stats.rejectedForAddress,
      "connections were refused: maxclients was reached",
    ],
    [
      "clients-per-address",
      stats.rejectedForAddress + address,
      "connections were refused: the host reached clients-per-address",
    ],
    ["login-timeout", stats.loginTimeouts, "clients were disconnected: login-timeout expired"],
    ["tls handshake", handshake, "connections were closed: the TLS handshake failed"],
    ["tls-plain", plain, "connections were refused: TLS was not used"],
    [
      "maxmemory-clients",
      stats.evictedClients,
      "clients were disconnected: client memory exceeded maxmemory-clients",
    ],
    [
      "client-output-buffer-limit",
      stats.overflowedClients,
      "clients were disconnected: client-output-buffer-limit was exceeded",
    ],
    ["protocol error", stats.protocolErrors, "connections were closed: protocol error"],
  ];
}

export function refusalsOf(server: ServerContext): Refusals {
  const { stats } = server;
  const logins = ["WRONGPASS", stats.wrongLogins, "logins failed: unknown user or wrong password"] as const;
  const commands = Object.entries(reasons).map(
    ([code, text]) => [code, stats.errors.get(code) ?? 0, text] as const,
  );
  return new Map(
    [...endedConnectionsOf(server), logins, ...commands].map(([key, count, text]) => [key, { count, text }]),
  );
}

/** Puts a count before a description, which starts with a plural noun and its verb. */
export function withCount(count: number, text: string): string {
  return `${count} ${count === 1 ? text.replace("s ", " ").replace(" were ", " was ") : text}`;
}

/**
 * Descriptions of rejected commands, by error code. Errors caused by a mistake in the command itself are not
 * listed.
 */
const reasons: Readonly<Record<string, string>> = {
  OOM: "writes were refused: the data has reached maxmemory or the limit of its database",
  MISCONF: "writes were refused: the disk is full or has failed",
  CLUSTERDOWN: "commands were refused: no leader was known",
  NOREPLICAS: "writes were refused: too few members could be reached",
  UNKNOWN_OUTCOME: "writes had an unknown outcome: the data may or may not have changed",
  UNDER_REPLICATED: "writes were applied, but too few members acknowledged in time",
  BUSY: "commands were refused: the node was busy",
  TOO_LARGE: "commands were refused: a size limit was exceeded",
  NOAUTH: "commands were refused: the client had not logged in",
  NOPERM: "commands were refused: the user lacks permission",
};
