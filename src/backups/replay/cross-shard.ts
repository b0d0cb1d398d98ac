import { EntryTimes } from "./entry-times.ts";
import type { History } from "./history.ts";
import { type CrossShardCommand, crossShardCommands, readLandmarks } from "./landmarks.ts";
import type { Replayed } from "./replay.ts";

/** How far apart two shards may log the same command. It allows for an election and for clock skew. */
const spreadMs = 10_000;

/**
 * Describes a cross-shard command that a shard named by `--before` has dropped but another has replayed, and the
 * `--before` that drops it everywhere. Resolves with "" if there is none.
 */
export async function crossShardProblem(
  named: readonly Replayed[],
  others: readonly Replayed[],
): Promise<string> {
  const before = new Map(named.map(({ history, meta }) => [history.shard, meta.index + 1]));
  const replayed = new Set<string>();
  for (const { next } of named) {
    if (next?.wallMs === undefined) continue;
    for (const command of crossShardCommands(next.entry))
      for (const { history, meta } of others) {
        const index = await findNearest(history, command, next.wallMs);
        if (index === undefined) continue;
        before.set(history.shard, Math.min(index, before.get(history.shard) ?? index));
        if (index <= meta.index) replayed.add(`${command.name} at ${history.shard}:${index}`);
      }
  }
  if (replayed.size === 0) return "";
  const positions = [...before].sort(([a], [b]) => a - b).map((position) => position.join(":"));
  return `another shard would still execute the same command (${[...replayed].join(", ")}): specify --before ${positions.join()} to drop it in all shards, or a later entry of that shard to keep it`;
}

/** Returns the index of the entry with `command` that is nearest to `atMs`, within `spreadMs`. */
async function findNearest(
  history: History,
  command: CrossShardCommand,
  atMs: number,
): Promise<number | undefined> {
  // The replay itself may have started from a snapshot that already includes the command.
  const start = history.bases.findLast(({ wallMs }) => wallMs < atMs - spreadMs);
  const end = history.bases[history.bases.findLastIndex(({ wallMs }) => wallMs < atMs + spreadMs) + 1];
  let base = start;
  let times = new EntryTimes(start === undefined ? history.bases : [start]);
  let index: number | undefined;
  let distanceMs = spreadMs;
  for await (const entry of readLandmarks(history, start?.meta.index ?? 0, end?.meta.index)) {
    // Each base has the offset of wall time, which may have changed in a gap before it.
    const latest = history.bases.findLast(({ meta }) => meta.index < entry.index);
    if (latest !== base) [base, times] = [latest, new EntryTimes([latest!])];
    const offsetMs = Math.abs(times.next(entry)! - atMs);
    if (offsetMs >= distanceMs) continue;
    if (!crossShardCommands(entry).some(({ signature }) => signature === command.signature)) continue;
    index = entry.index;
    distanceMs = offsetMs;
  }
  return index;
}
