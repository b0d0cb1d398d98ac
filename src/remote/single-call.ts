import { anyCommand } from "../client/api/call.ts";
import { ClientCore } from "../client/api/core.ts";
import { settingsOf } from "../client/options/options.ts";
import { systemClock } from "../platform/clock.ts";
import { systemDialer } from "../platform/net/net-connect.ts";
import type { Reply } from "../protocol/reply.ts";
import { clientOptionsOf, connect, toErrorReply } from "./client-setup.ts";
import type { Target } from "./target.ts";

/**
 * Connects, sends one command to the appropriate member, and disconnects. Resolves with the server's reply, which may
 * be an error. It uses only the core of `KvClient`, because the rest takes longer to load than the call takes.
 */
export async function callClusterOnce(
  target: Target,
  words: readonly string[],
  timeoutMs: number,
): Promise<Reply> {
  // Read from the leader, which has just responded. Another node might hang, and that takes seconds to detect.
  const settings = settingsOf(clientOptionsOf(target, { timeoutMs, readFrom: "leader" }), undefined);
  const client = new ClientCore(settings, { dialer: systemDialer, clock: systemClock }, Math.random);
  await connect(client, client.events, target);
  try {
    return await client.run(anyCommand(words, "bytes"), undefined).catch(toErrorReply);
  } finally {
    await client.close();
  }
}
