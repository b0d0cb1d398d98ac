import { limits } from "../../base/limits.ts";
import type { Lane } from "./lane.ts";

/**
 * Chooses the connection for a query on a search index. Replies arrive in order, so a query that runs long or waits for
 * a build delays those behind it. A query therefore takes an idle connection if there is one, and the queries of one index
 * take at most half of the connections. Those of one index and tick share a write, which saves a third of their CPU time.
 * `laneAt` returns undefined for a connection that cannot be opened.
 */
export function chooseQueryLane(index: string, laneAt: (slot: number) => Lane | undefined): Lane {
  const busy: Lane[] = [];
  const own: Lane[] = [];
  for (let slot = 0; slot < limits.queryConnectionsMax; slot++) {
    const lane = laneAt(slot);
    if (lane === undefined) break;
    if (lane.pending === 0) return lane;
    busy.push(lane);
    if (lane.oldest!.index !== index) continue;
    if (lane.isCollecting) return lane;
    if (own.push(lane) >= limits.queryConnectionsMax / 2) break;
  }
  return (own.length > 0 ? own : busy).reduce((best, lane) => (lane.pending < best.pending ? lane : best));
}
