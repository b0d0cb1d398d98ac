import { withTimeout } from "../../platform/retry.ts";
import type { ShardParts } from "../parts.ts";

/** A member that does not reply within this time is left out of the sum. */
const replyMsMax = 500;

/** Registers the action "load", which adds up the command rates of this shard's members. Followers serve clients too. */
export function serveShardLoad({ own, requests, server }: ShardParts): void {
  const rate = server.stats.commandRate;
  requests.onAction("member-load", () => ({ commandsPerSecond: rate.perSecond }));
  requests.onAction("load", async () => {
    let sum = rate.perSecond;
    const others = own.info.members.filter(({ id }) => id !== own.id);
    const replies = others.map(async ({ peer }) => {
      const { commandsPerSecond } = await requests.ask([peer], own.number, "member-load", {});
      sum += commandsPerSecond;
    });
    await withTimeout(server.clock, replyMsMax, Promise.allSettled(replies));
    return { commandsPerSecond: Math.round(sum) };
  });
}
