import type { ServerContext } from "../server/context.ts";

/** How often the node has refused something since it started, by reason, with the words that follow the number. */
export type Refusals = ReadonlyMap<string, { readonly count: number; readonly text: string }>;

/** Connections that the node has refused or cut off, at all ports for clients. */
export function endedConnectionsOf({
  stats,
  parts,
}: ServerContext): [reason: string, count: number, text: string][] {
  const { handshake = 0, plain = 0, address = 0 } = parts.tls?.refusals ?? {};
  return [
    [
      "maxclients",
      stats.rejectedClients - stats.rejectedForAddress,
      "connections were refused: maxclients are connected",
    ],
    [
      "clients-per-address",
      stats.rejectedForAddress + address,
      "connections were refused: their host has clients-per-address",
    ],
    ["login-timeout", stats.loginTimeouts, "clients were disconnected: they did not log in in time"],
    ["tls handshake", handshake, "connections were ended: their TLS handshake failed"],
    ["tls-plain", plain, "connections were refused: they had no TLS"],
    [
      "maxmemory-clients",
      stats.evictedClients,
      "clients were disconnected: all took more than maxmemory-clients",
    ],
    [
      "client-output-buffer-limit",
      stats.overflowedClients,
      "clients were cut off: they did not read what they had asked for",
    ],
    ["protocol error", stats.protocolErrors, "connections were ended: they did not speak Redis' protocol"],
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

/** By the first word of the error. Errors that tell of a mistake in a command are no refusal. */
const reasons: Readonly<Record<string, string>> = {
  OOM: "writes were refused: the data has reached maxmemory",
  MISCONF: "writes were refused: the disk is full or has failed",
  CLUSTERDOWN: "commands were refused: no leader was known",
  NOREPLICAS: "writes were refused: too few members could be reached",
  UNKNOWN_OUTCOME: "writes ended without an answer: they may have been applied, or not",
  UNDER_REPLICATED: "writes were applied, and too few members confirmed them in time",
  BUSY: "commands were refused: too much was under way",
  TOO_LARGE: "commands were refused: they were over a limit of size",
  NOAUTH: "commands were refused: the client had not logged in",
  NOPERM: "commands were refused: their user has no right to them",
};
