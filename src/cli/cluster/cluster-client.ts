import { formatAddress } from "../../base/address.ts";
import { KvClient } from "../../client/api/client.ts";
import { type ConnectionError, KvClientError } from "../../client/errors.ts";
import type { ReadPolicy } from "../../client/options/options.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { inWords, noServer } from "../refusals.ts";
import type { Target } from "../target.ts";

export interface ClientOptions {
  /** Limit for one operation with all its retries; 0: none. */
  readonly timeoutMs: number;
  /** A server that owes an answer and is silent for longer is given up; two seconds by default. */
  readonly silenceMs?: number;
  /** The client connects only when an operation needs it. */
  readonly isLazy?: boolean;
  /** Which member gets the reads. */
  readonly readFrom?: ReadPolicy;
}

const connectMs = 5_000;

/** A client of the cluster to which the target's servers belong. It connects in the background, without reporting failures. */
export function clusterClient(target: Target, options: ClientOptions): KvClient {
  const { timeoutMs, silenceMs, isLazy = false, readFrom } = options;
  const { username, password, db, tls } = target;
  return new KvClient({
    addresses: target.addresses.map(formatAddress),
    ...(username !== undefined && { username }),
    ...(password !== undefined && { password }),
    ...(tls !== undefined && { tls }),
    database: db,
    name: "kvorum-cli",
    timeout: timeoutMs,
    connectTimeout: connectMs,
    lazyConnect: isLazy,
    ...(readFrom !== undefined && { readFrom }),
    ...(silenceMs !== undefined && { silence: silenceMs }),
  });
}

/** A connected client of the cluster. Rejects with ConnectionError when no server of the target accepts a connection. */
export async function openClient(target: Target, options: ClientOptions): Promise<KvClient> {
  const client = clusterClient(target, options);
  const failures = failuresOf(client, target);
  let isConnected = false;
  client.on("connect", () => {
    isConnected = true;
  });
  // The failures of the single servers say more than this error.
  await client.connect().catch(() => {});
  if (isConnected) return client;
  client.destroy();
  throw noServer([...failures.values()]);
}

/** Collects the reason for each address that could not be connected to. Errors of operations say less. */
export function failuresOf(client: KvClient, { db }: Target): ReadonlyMap<string, ConnectionError> {
  const failures = new Map<string, ConnectionError>();
  client.on("unreachable", ({ address, error }) => failures.set(address, inWords(error, address, db)));
  return failures;
}

/** Sends one command to the right member, again if necessary. Resolves with the server's reply, which may be an error. */
export function callCluster(client: KvClient, words: readonly RequestArgument[]): Promise<Reply> {
  return client.send(words, { as: "bytes" }).catch(answered);
}

/** Turns an error that the server has answered back into a reply. Throws any other error again. */
export function answered(error: unknown): ReplyError {
  if (error instanceof KvClientError && isAnswer(error)) return new ReplyError(error.message);
  throw error;
}

/** Whether the server has answered this error. Its message begins with the code then; those of the client itself do not. */
function isAnswer({ code, message }: KvClientError): boolean {
  return message === code || message.startsWith(`${code} `);
}
