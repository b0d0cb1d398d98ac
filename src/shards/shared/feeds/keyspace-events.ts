import { keySlot } from "../../../protocol/key-slot.ts";
import { homeShard } from "../../../protocol/shard-map.ts";
import type { ShardParts, ShardTask } from "../../parts.ts";
import { FeedReaders } from "./readers.ts";
import { FeedSource } from "./source.ts";

/** Gives this member's subscribers the keyspace events of the other shards, and serves those of its own. */
export function keyspaceEventTasks(parts: ShardParts): ShardTask[] {
  const { own, server } = parts;
  const { notices } = server.messages;
  const name = "keyspace-events";
  const source: FeedSource = new FeedSource(parts, name, () =>
    notices.record(({ revision, db, key, event }) => source.add({ revision, db, key, label: event })),
  );
  const readers = new FeedReaders(parts, {
    name,
    isWanted: () => notices.needsAllShards,
    received(records, ageMs) {
      for (const { db, key, label } of records) notices.publishFromShard(db, key!, label, ageMs);
    },
  });
  const owns = (db: number, key: Buffer): boolean => {
    const { shard, first, last } = own.state.ownership;
    const slot = keySlot(key);
    return db === 0 ? slot >= first && slot <= last : shard === homeShard;
  };
  notices.shards = {
    feeds: readers,
    owns,
    isFrozen: (db, key) => own.state.phase === "frozen" && db === 0 && !own.state.isStable(keySlot(key)),
  };
  const onChange = (): void => {
    // After a start or a split, keys expire before any reader has connected.
    if (own.state.isActive) source.keepRecording();
    // The command that ends a freeze is still being applied, and will get the next revision.
    if (own.state.phase !== "frozen") notices.releaseWithheld(server.replica.store.revision + 1);
  };
  own.state.listen(onChange);
  onChange();
  return [source, readers];
}
