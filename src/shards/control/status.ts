import type { ShardOperation } from "../../protocol/shard-operation.ts";
import type { OwnShard } from "../own-shard.ts";

/** The furthest progress that any leader has reported. */
type Mark = Pick<ShardOperation, "id" | "moves" | "phase" | "percent">;

/** The order of the phases. A rebalance begins it again with each move. */
const phases: readonly string[] = ["joining", "copying", "switching", "removing", "canceling", ""];
const recordName = "progress";

/**
 * Returns the status from `observe`, with a phase and percentage that never go back, although a new leader knows
 * neither and a copy may restart. Progress is replicated before it is reported, so it costs nothing unless a client asks.
 */
export async function monotonicStatus(
  own: OwnShard,
  observe: () => ShardOperation | undefined,
): Promise<ShardOperation | undefined> {
  const observed = observe();
  if (observed?.state === "running") {
    const stored = own.state.record(recordName);
    const before = markOf(observed, stored);
    const phase = laterOf(before.phase, observed.phase);
    const percent = Math.max(before.percent, observed.percent);
    // If this fails, or another request wins, the reply has the stored progress.
    if (phase !== before.phase || percent !== before.percent)
      await own
        .change("RECORD", recordName, stored, JSON.stringify({ ...before, phase, percent }))
        .catch(() => {});
  }
  const status = observe();
  if (status === undefined || status.state === "done") return status;
  const { phase, percent } = markOf(status, own.state.record(recordName));
  // These phases follow from the replicated control record, so they take precedence over the stored progress.
  const isReplicated = status.state !== "running" || status.phase === "canceling";
  return { ...status, phase: isReplicated ? status.phase : phase, percent };
}

/** Returns the part of a stored mark that applies to the current operation and move. */
function markOf({ id, kind, moves }: ShardOperation, stored: string): Mark {
  const mark: Mark | undefined = stored === "" ? undefined : JSON.parse(stored);
  if (mark?.id !== id) return { id, moves, phase: kind === "merge" ? "copying" : "joining", percent: 0 };
  return mark.moves === moves ? mark : { ...mark, moves, phase: "joining" };
}

function laterOf(a: Mark["phase"], b: Mark["phase"]): Mark["phase"] {
  return phases.indexOf(b) > phases.indexOf(a) ? b : a;
}
