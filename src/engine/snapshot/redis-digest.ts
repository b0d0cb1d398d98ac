import type { State } from "../state/state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, deadlineOf, keyLength, keyStart } from "../storage/memory/record.ts";
import { Digest } from "../types/digest.ts";
import { valueTypeOf } from "../types/index.ts";

/**
 * The digest of all keys in hex, as Redis 7.2's DEBUG DIGEST computes it, so that a copy can be compared with
 * its source. Blocks while it reads every key.
 */
export function datasetDigest({ keyspaces }: State): string {
  const all = new Digest();
  const one = new Digest();
  for (const [db, keyspace] of keyspaces.entries()) {
    let keys = 0;
    keyspace.walk(0, Number.POSITIVE_INFINITY, (handle) => {
      if (!keyspace.isLive(handle)) return;
      if (keys++ === 0) all.mixNumber(db);
      one.clear();
      const start = keyStart(keyspace.arena, handle);
      one.mix(bytesOf(keyspace.arena, handle), start, start + keyLength(keyspace.arena, handle));
      mixValue(one, keyspace, handle);
      all.add(one);
    });
  }
  return all.text;
}

/** Returns the digest of one value, as DEBUG DIGEST-VALUE does. `handle` is 0 if the key does not exist. */
export function valueDigest(keyspace: Keyspace, handle: number): string {
  const digest = new Digest();
  if (handle !== 0) mixValue(digest, keyspace, handle);
  return digest.text;
}

function mixValue(digest: Digest, keyspace: Keyspace, handle: number): void {
  const { arena } = keyspace;
  valueTypeOf(arena, handle).digest(digest, keyspace, handle);
  if (deadlineOf(arena, handle) !== 0) digest.addText("!!expire!!");
}
