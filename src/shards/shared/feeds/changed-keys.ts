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
      const label = (by && tracking.forwardedWriters.get(by)) ?? "";
      for (const { revision, db, key } of changes) source.add({ revision, db, key, label });
    }),
  );
  const writerOf = (label: string): ReplyWriter | undefined =>
    label.endsWith(`@${own.id}`) ? server.clients.get(Number.parseInt(label, 10))?.out : undefined;
  const readers = new FeedReaders(parts, {
    name,
    isWanted: () => own.state.isActive && tracking.needsAllShards,
    received: (records, _ageMs, shard) => tracking.changedElsewhere(shard, records, writerOf),
    interrupted: () => tracking.invalidateOtherShards(),
  });
  tracking.feeds = readers;
  let { last } = own.state.ownership;
  own.state.listen(() => {
    // The changes of the moved keys now arrive on another path, or for a cluster client not at all.
    if (own.state.ownership.last !== last) tracking.invalidateAllSoon();
    last = own.state.ownership.last;
  });
  return [source, readers];
}
