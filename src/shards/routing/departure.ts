import { limits } from "../../base/limits.ts";
import type { RequestOf } from "../../peers/actions/table.ts";
import { sleep } from "../../platform/clock.ts";
import type { ShardParts } from "../parts.ts";
import type { Gate } from "./gate.ts";

const pollMs = 20;

/**
 * Registers the action "depart", which moves forwarded commands and cluster clients away before this member stops
 * or is removed. It refuses new commands, finishes the accepted ones, and returns the blocked ones. If the reply has
 * `isDrained: false`, the action can be repeated to wait longer.
 */
export function addDeparture({ server, requests }: ShardParts, gate: Gate): void {
  const { clock, clients, clusterClients, replica } = server;
  /** When the current departure began, in monotonic ms. A repeated action continues it. */
  let departedMs = 0;

  /** With `isFinal`, also waits for the earlier writes of this member's own clients, which its removal would fail. */
  async function drain(startMs: number, isFinal: boolean): Promise<boolean> {
    const endMs = startMs + limits.departureReplyMsMax;
    while (gate.departsUntilMs > startMs && clock.monotonicMs() < endMs) {
      const leaving = [...clients.values()].filter(({ state }) => state.routing?.depart?.());
      const hasWrites = isFinal && (replica.oldestWriteMs ?? Number.POSITIVE_INFINITY) <= departedMs;
      // The pause also lets a busy sender see a refusal before its link closes.
      if (leaving.length > 0 || hasWrites) await sleep(clock, pollMs);
      if (!hasWrites && leaving.every(({ isWaiting, isGone }) => isGone || !isWaiting)) return true;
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
    if (gate.departsUntilMs <= startMs) departedMs = startMs;
    gate.departsUntilMs = startMs + limits.departureMs;
    const [isDrained] = await Promise.all([
      drain(startMs, isFinal === true),
      clusterClients.leave(isFinal === true),
    ]);
    return { isDrained };
  });
}

/** Makes the member at `peers` depart. Resolves when it has finished its commands, has failed to reply, or the write timeout has passed. */
export async function awaitDeparture(
  { server: { clock, settings }, requests }: ShardParts,
  peers: readonly string[],
  fields: RequestOf<"depart">,
): Promise<void> {
  const endMs = clock.monotonicMs() + settings.writeTimeoutMs;
  for (;;) {
    const reply = await requests.ask(peers, undefined, "depart", fields).catch(() => undefined);
    if (reply?.isDrained !== false || clock.monotonicMs() >= endMs) return;
  }
}
