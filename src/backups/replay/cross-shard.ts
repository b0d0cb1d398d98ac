import { loggedCommands } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Entry } from "../../raft/types.ts";
import { lookUp, sentWords } from "./command-filter.ts";
import { EntryTimes } from "./entry-times.ts";
import type { History } from "./history.ts";
import { readAllEntries } from "./read-entries.ts";
import type { Replayed } from "./replay.ts";

/** How far apart two shards may log the same command. It allows for an election and for clock skew. */
const spreadMs = 10_000;

/** A command that each shard logs separately, such as FLUSHALL. */
interface CrossShardCommand {
  readonly name: string;
  /** Equal in all shards. */
  readonly signature: string;
}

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
  const times = new EntryTimes(history.bases);
  let index: number | undefined;
  let distanceMs = spreadMs;
  for await (const batch of readAllEntries(history, start?.meta.index ?? 0))
    for (const entry of batch) {
      const wallMs = times.next(entry);
      if (wallMs === undefined || wallMs <= atMs - distanceMs) continue;
      if (wallMs >= atMs + distanceMs) return index;
      if (!crossShardCommands(entry).some(({ signature }) => signature === command.signature)) continue;
      index = entry.index;
      distanceMs = Math.abs(wallMs - atMs);
    }
  return index;
}

function crossShardCommands({ kind, payload }: Entry): CrossShardCommand[] {
  if (kind !== entryKinds.commands) return [];
  return [...loggedCommands(payload)].flatMap(({ db, words }) => {
    const sent = sentWords(words);
    const command = lookUp(sent);
    if (!command?.isWrite || command.sharding.request !== "all_shards") return [];
    const name = command.fullName.replace("|", " ").toUpperCase();
    return {
      name,
      signature: [name, command.sharding.scope === "database" ? db : 0, ...sent.slice(1)].join(" "),
    };
  });
}
