import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Connection } from "../connection/connection.ts";
import { answeredError, ConnectionError, isTransientError } from "../errors.ts";
import { livenessQuery } from "../operations/pending-request.ts";
import type { Consistency } from "../options/consistency.ts";

/** Receives the push messages of a dedicated connection. */
export interface Listener {
  /** Whether bulk strings are decoded as strings or as Buffers. */
  readonly bulkForm: BulkForm;
  /** The connection's read consistency, for listeners that also send reads. Defaults to "linearizable". */
  readonly consistency?: Consistency;
  /** Whether the connection must close as soon as a reply is overdue, even if the server is only busy. */
  readonly isTimeCritical?: boolean;
  /** A slot whose shard the member must belong to. By default, any member that can reach the home shard will do. */
  readonly slot?: number;
  pushed(items: readonly Reply[]): void;
}

/** The part of the client that a push listener depends on. */
export interface Listening {
  /** Opens a connection to a reachable member. `closed` is called when it closes. */
  listen(listener: Listener, closed: (error?: ConnectionError) => void): Promise<Connection>;
  pause(ms: number, signal?: AbortSignal): Promise<void>;
}

/**
 * Keeps a push connection open until the signal aborts, reconnecting to any member after a failure. `begin`
 * is called with each new connection and `broken` when it closes. Rejects on an error that retrying cannot
 * fix, such as a wrong password.
 */
export async function keepListening(
  client: Listening,
  signal: AbortSignal,
  listener: Listener & { begin(connection: Connection): Promise<void>; broken?(): void },
): Promise<void> {
  let failures = 0;
  while (!signal.aborted) {
    try {
      await listenOnce(client, signal, listener, () => {
        failures = 0;
      });
    } catch (error) {
      if (!isTransientError(error)) throw error;
    }
    listener.broken?.();
    await client.pause(Math.min(20 * 2 ** failures++, 1_000), signal);
  }
}

async function listenOnce(
  client: Listening,
  signal: AbortSignal,
  listener: Listener & { begin(connection: Connection): Promise<void> },
  begun: () => void,
): Promise<void> {
  let close = (): void => {};
  const closed = new Promise<void>((resolve) => {
    close = () => resolve();
  });
  const connection = await client.listen(listener, close);
  const end = (): void => connection.destroy(new ConnectionError("CLOSED", "the listener has stopped"));
  signal.addEventListener("abort", end, { once: true });
  try {
    if (signal.aborted) return;
    await listener.begin(connection);
    begun();
    await closed;
  } finally {
    signal.removeEventListener("abort", end);
    end();
  }
}

/**
 * Sends SUBSCRIBE or a similar command. It is confirmed only by push messages and gets a regular reply only
 * on error, so another command follows it: that reply shows that the subscription is active.
 */
export function subscribe(
  connection: Connection,
  words: readonly RequestArgument[],
  bulkForm: BulkForm,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const refusal = connection.send({
      bulkForm,
      isOver: false,
      encode(writer) {
        writer.command(words);
        writer.command(livenessQuery);
        return 1;
      },
      answered: (reply) => (reply instanceof ReplyError ? reject(answeredError(reply, false)) : resolve()),
      failed: reject,
    });
    if (refusal !== undefined) reject(refusal);
  });
}
