import { raisedRevisionMax } from "../../engine/commands/etcd/import.ts";
import { loggedCommands } from "../../engine/executor/logged-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commands } from "../../protocol/commands/table.ts";
import type { Entry } from "../../raft/types.ts";
import { lookUp, sentWords } from "./command-filter.ts";
import type { Extent, History } from "./history.ts";
import { type ReadResult, readAhead, tryRead } from "./read-entries.ts";

/**
 * The landmarks of the extents that were read. These are the rare entries that a restore searches for after its
 * replay: clock steps, raised revisions and cross-shard commands. Caching them avoids a second download.
 */
const cache = new WeakMap<Extent, Promise<ReadResult>>();

/** Reads all entries of an extent, and caches its landmarks. */
export function readAndCache(extent: Extent): Promise<ReadResult> {
  const reading = tryRead(extent);
  cache.set(
    extent,
    reading.then(landmarksIn).catch((error: Error) => error),
  );
  return reading;
}

/** Yields each landmark after `previousIndex` once, in order. Records unreadable extents in `history.damage`. */
export async function* readLandmarks(
  history: History,
  previousIndex: number,
  lastIndex: number = Number.POSITIVE_INFINITY,
): AsyncGenerator<Entry> {
  const extents = history.extents.filter(
    (one) => one.lastIndex > previousIndex && one.previousIndex < lastIndex && !history.damage.has(one),
  );
  let readIndex = previousIndex;
  for await (const [extent, landmarks] of readAhead(extents, landmarksOf)) {
    if (landmarks instanceof Error) history.damage.set(extent, landmarks.message);
    else {
      yield* landmarks.filter(({ index }) => index > readIndex && index <= lastIndex);
      readIndex = Math.max(readIndex, extent.lastIndex);
    }
  }
}

function landmarksOf(extent: Extent): Promise<ReadResult> {
  if (!cache.has(extent)) void readAndCache(extent);
  return cache.get(extent)!;
}

function landmarksIn(entries: ReadResult): ReadResult {
  if (entries instanceof Error) return entries;
  // A payload is a view that would keep its whole file in memory.
  return entries.filter(isLandmark).map((entry) => ({ ...entry, payload: Buffer.from(entry.payload) }));
}

const crossShard = commands.filter(isCrossShard);
/** Matches a word of each landmark command, so that other entries need not be parsed. */
const keywords = new RegExp(
  `\n(?:raise|raiseshard|${crossShard.map(({ fullName }) => fullName.split("|")[0]).join("|")})\r`,
  "i",
);

function isLandmark(entry: Entry): boolean {
  if (entry.kind === entryKinds.wallTime) return true;
  if (!keywords.test(entry.payload.toString("latin1"))) return false;
  return raisedRevision(entry) > 0 || crossShardCommands(entry).length > 0;
}

/** Returns the highest revision that an entry sets with ETCD RAISE, or 0. */
export function raisedRevision({ kind, payload }: Entry): number {
  if (kind !== entryKinds.commands) return 0;
  let highest = 0;
  for (const { words } of loggedCommands(payload)) {
    const revision = /^etcd raise(?:shard)? (\d+)$/i.exec(sentWords(words).slice(0, 3).join(" "))?.[1];
    if (Number(revision) <= raisedRevisionMax) highest = Math.max(highest, Number(revision));
  }
  return highest;
}

/** A command that each shard logs separately, such as FLUSHALL. */
export interface CrossShardCommand {
  readonly name: string;
  /** Equal in all shards. */
  readonly signature: string;
}

export function crossShardCommands({ kind, payload }: Entry): CrossShardCommand[] {
  if (kind !== entryKinds.commands) return [];
  return [...loggedCommands(payload)].flatMap(({ db, words }) => {
    const sent = sentWords(words);
    const command = lookUp(sent);
    if (command === undefined || !isCrossShard(command)) return [];
    const name = command.fullName.replace("|", " ").toUpperCase();
    return {
      name,
      signature: [name, command.sharding.scope === "database" ? db : 0, ...sent.slice(1)].join(" "),
    };
  });
}

function isCrossShard({ isWrite, sharding }: Command): boolean {
  return isWrite && sharding.request === "all_shards";
}
