import { limits } from "../../base/limits.ts";
import { sleep } from "../../platform/clock.ts";
import type { ShardParts } from "../parts.ts";
import type { Gate } from "./gate.ts";

const pollMs = 20;
/** The time for the accepted commands. It exceeds a slow commit, and senders recover those that take longer. */
const drainMsMax = 1_000;

/**
 * Registers the action "depart", which moves forwarded commands and cluster clients away before this member stops
 * or is removed. It refuses new commands, finishes the accepted ones, and returns the blocked ones.
 */
export function addDeparture({ server, requests }: ShardParts, gate: Gate): void {
  const { clock, clients, clusterClients } = server;

  async function drain(startMs: number): Promise<boolean> {
    while (gate.departsUntilMs > startMs && clock.monotonicMs() - startMs < drainMsMax) {
      const leaving = [...clients.values()].filter(({ state }) => state.routing?.depart?.());
      // The pause also lets a busy sender see a refusal before its link closes.
      if (leaving.length > 0) await sleep(clock, pollMs);
      if (leaving.every(({ isWaiting, isGone }) => isGone || !isWaiting)) return true;
    }
    return false;
  }

  requests.onAction("depart", async ({ undo, isFinal, hasClusterClients }) => {
    if (undo === true) {
      gate.departsUntilMs = Number.NEGATIVE_INFINITY;
      clusterClients.stay();
      return {};
    }
    clusterClients.areKnown = clusterClients.redirectsAll || hasClusterClients === true;
    const startMs = clock.monotonicMs();
    gate.departsUntilMs = startMs + limits.departureMs;
    const [isDrained] = await Promise.all([drain(startMs), clusterClients.leave(isFinal === true)]);
    return { isDrained };
  });
}
