import { expiry } from "../../../engine/state/changes.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { ShardParts, ShardTask } from "../../parts.ts";
import { FeedReaders } from "./readers.ts";
import { FeedSource } from "./source.ts";

/** Invalidates the keys of other shards that this member's clients have cached, and serves the changes of its own. */
export function changedKeyTasks(parts: ShardParts): ShardTask[] {
  const { own, server } = parts;
  const { tracking } = server;
  const name = "changed-keys";
  const source: FeedSource = new FeedSource(parts, name, () =>
    server.replica.store.events.listen((changes, by) => {
      // The source of a merge erases its keys, but they have not changed.
      if (own.state.phase === "merged") return;
      const label = (by && tracking.forwardedWriters.get(by)) ?? "";
      for (const { revision, db, key, event } of changes)
        source.add({ revision, db, key, label: event === expiry ? "" : label });
    }),
  );
  const writerOf = (label: string): ReplyWriter | undefined =>
    label.endsWith(`@${own.id}`) ? server.clients.get(Number.parseInt(label, 10))?.out : undefined;
  const readers = new FeedReaders(parts, {
    name,
    isWanted: () => tracking.needsAllShards,
    received: (records, _ageMs, shard) => tracking.changedElsewhere(shard, records, writerOf),
    interrupted: () => tracking.invalidateOtherShards(),
    flushedEmpty: (shard) => tracking.flushedElsewhere(shard),
  });
  tracking.feeds = readers;
  tracking.onEmptyFlush = () => source.addEmptyFlush();
  let { first, last } = own.state.ownership;
  own.state.listen(() => {
    const { ownership } = own.state;
    // A learner that founds a new shard loses the lower slots.
    const hasLostSlots = ownership.last < last || ownership.first > first;
    ({ first, last } = ownership);
    if (!hasLostSlots) return;
    if (own.state.phase === "merged") tracking.invalidateAllSoon();
    // The caches of the other clients are invalidated when the feed of the new shard starts.
    else tracking.invalidateOwnShard();
  });
  return [source, readers];
}
