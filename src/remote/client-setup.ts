import { formatAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import type { KvClient } from "../client/api/client.ts";
import type { ClientCore } from "../client/api/core.ts";
import { type ConnectionError, KvClientError } from "../client/errors.ts";
import { originalOf } from "../client/operations/failed-call.ts";
import type { KvClientOptions, ReadPolicy } from "../client/options/options.ts";
import { ReplyError } from "../protocol/reply.ts";
import { explainConnectionError, noServer } from "./connection-errors.ts";
import type { Target } from "./target.ts";

type EventSource = Pick<KvClient, "on">;

export interface ClientOptions {
  /** The timeout for one operation including its retries, or 0 for none. */
  readonly timeoutMs: number;
  /** The connection is dropped if a reply is pending and no data arrives for this long. Defaults to 2 s. */
  readonly silenceMs?: number;
  /** Whether to defer connecting until the first operation. */
  readonly isLazy?: boolean;
  /** Which member serves reads. */
  readonly readFrom?: ReadPolicy;
  /** Whether reads are linearizable regardless of the server's `read-mode`. */
  readonly isLinearizable?: boolean;
}

export function clientOptionsOf(target: Target, options: ClientOptions): KvClientOptions {
  const { timeoutMs, silenceMs, isLazy = false, readFrom } = options;
  const { username, password, db, tls } = target;
  return {
    addresses: target.addresses.map(formatAddress),
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    ...(tls !== undefined && { tls }),
    database: db,
    name: "kvorum-cli",
    timeout: timeoutMs,
    connectTimeout: limits.commandConnectMs,
    lazyConnect: isLazy,
    ...(readFrom !== undefined && { readFrom }),
    ...(options.isLinearizable && { consistency: "linearizable" }),
    ...(silenceMs !== undefined && { silence: silenceMs }),
  };
}

/** Connects a client. Destroys it and rejects with `ConnectionError` if none of the target's servers accepts. */
export async function connect(
  client: KvClient | ClientCore,
  events: EventSource,
  target: Target,
): Promise<void> {
  const failures = failuresOf(events, target);
  let isConnected = false;
  events.on("connect", () => {
    isConnected = true;
  });
  // Ignore this error: the per-server failures are more specific.
  await client.connect().catch(() => {});
  if (isConnected) return;
  client.destroy("no server accepts a connection");
  throw noServer([...failures.values()]);
}

/**
 * Returns a live map of connection errors by address. They are more specific than the errors of operations.
 */
export function failuresOf(events: EventSource, { db }: Target): ReadonlyMap<string, ConnectionError> {
  const failures = new Map<string, ConnectionError>();
  events.on("unreachable", ({ address, error }) =>
    failures.set(address, explainConnectionError(error, address, db)),
  );
  return failures;
}

/** Converts an error that came from the server back into an error reply. Rethrows any other error. */
export function toErrorReply(error: unknown): ReplyError {
  const original = error instanceof KvClientError ? originalOf(error) : undefined;
  if (original?.cause instanceof ReplyError && original.code === "NOPERM") return original.cause;
  if (original !== undefined && isServerError(original)) return new ReplyError(original.message);
  throw original ?? error;
}

/** Whether the error is a server reply. Its message starts with the error code, unless it has none, as in search. */
function isServerError({ code, message, cause }: KvClientError): boolean {
  return message === code || message.startsWith(`${code} `) || (code === "ERR" && cause === undefined);
}
