import { KvClient } from "../client/api/client.ts";
import { isRefusedRetry, type KvClientError } from "../client/errors.ts";
import { originalOf } from "../client/operations/failed-call.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import { type ClientOptions, clientOptionsOf, connect, toErrorReply } from "./client-setup.ts";
import type { Target } from "./target.ts";

/**
 * Creates a client for the cluster that the target's servers belong to. It connects in the background and
 * does not report connection failures.
 */
export function clusterClient(target: Target, options: ClientOptions): KvClient {
  return new KvClient(clientOptionsOf(target, options));
}

/**
 * Returns a connected client. Rejects with `ConnectionError` if none of the target's servers accepts a
 * connection.
 */
export async function openClient(target: Target, options: ClientOptions): Promise<KvClient> {
  const client = clusterClient(target, options);
  await connect(client, client, target);
  return client;
}

/** The error reply to the retry of a write. An earlier attempt may have been applied, or may still be. */
export class RefusedRetry extends ReplyError {}

/**
 * Sends one command to the appropriate member, retrying if necessary. Resolves with the server's reply, which
 * may be an error.
 */
export function callCluster(client: KvClient, words: readonly RequestArgument[]): Promise<Reply> {
  return client.send(words, { as: "bytes" }).catch((error: KvClientError) => {
    const reply = toErrorReply(error);
    return isRefusedRetry(originalOf(error)) ? new RefusedRetry(reply.message) : reply;
  });
}
