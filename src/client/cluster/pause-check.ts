import type { Address } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Stream } from "../../platform/net/net.ts";
import { type ClientEnvironment, dialled } from "../connection/connection.ts";
import { ConnectionError } from "../errors.ts";
import type { Settings } from "../options/options.ts";
import { statusFrom } from "./topology.ts";

/** How long a check waits for a node. One that is not blocked responds far sooner. */
export const responseMs = 1_000;

/**
 * Checks whether a node that has stopped replying is only busy with a long command (a pause). Its connections
 * are then worth keeping: they will get their replies, and a retry elsewhere would wait just as long or
 * execute the command again.
 *
 * That is assumed if the node's machine still accepts connections, and either the first node to respond reports
 * a pause, or none responds because all are blocked. Aborting `done` closes the connections of the check.
 */
export async function isPaused(
  silent: Address,
  all: readonly Address[],
  settings: Settings,
  environment: ClientEnvironment,
  done: AbortController,
): Promise<boolean> {
  const ended = new Promise((resolve) => done.signal.addEventListener("abort", resolve));
  const reports = all.map((address) => reportsPause(address, settings, environment, ended));
  const first = Promise.any(reports).catch(() => true);
  const isAccepted = acceptsConnections(silent, environment, ended);
  const verdict = (await first) && (await isAccepted);
  done.abort();
  return verdict;
}

/**
 * Resolves with whether a node reports a long pause in its status. Rejects if it does not respond in time.
 */
async function reportsPause(
  address: Address,
  { username, password, name, tls }: Settings,
  environment: ClientEnvironment,
  ended: Promise<unknown>,
): Promise<boolean> {
  const timeouts = { connectMs: responseMs, callMs: responseMs };
  const connection = dialled(
    { ...address, username, password, name, tls, bulkForm: "text", ...timeouts },
    environment,
  );
  void ended.then(() => connection.destroy(new ConnectionError("CLOSED", "the check has ended")));
  await connection.introduce();
  const status = await statusFrom((words) => connection.call(words));
  return status instanceof Map && Number(status.get("paused_ms")) >= limits.longPauseMs;
}

/** Resolves with whether a TCP connection is established. The kernel does that even for a blocked process. */
function acceptsConnections(
  address: Address,
  { dialer, clock }: ClientEnvironment,
  ended: Promise<unknown>,
): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isAccepted: boolean): void => {
      timer.cancel();
      resolve(isAccepted);
      stream.destroy();
    };
    const timer = clock.after(responseMs, () => end(false));
    const stream: Stream = dialer.connect({
      ...address,
      keepAliveMs: 0,
      handler: {
        connected: () => end(true),
        closed: () => end(false),
        received: () => true,
        drained() {},
        ended() {},
      },
    });
    void ended.then(() => end(false));
  });
}
