import { State } from "../state/state.ts";
import { finishLoading, loadChunk } from "./chunk.ts";
import { SnapshotImage } from "./image.ts";
import { stateHash } from "./state-hash.ts";

/**
 * Serializes the state as for a snapshot, loads it into another State and compares the two, for DEBUG RELOAD.
 * Returns an error message, or "" on success. Doubles memory usage, and blocks until it is done.
 */
export function reloadFault(state: State): string {
  if (state.image?.isBackground === false) return "a snapshot is being taken: try again when it is finished";
  const image = new SnapshotImage(state);
  const copy = new State(state.keyspaces[0]!.hashKey);
  copy.beginLoading(
    image.revision,
    image.now,
    state.keyspaces.map(() => 0),
    state.version,
    state.wallAheadMs,
  );
  for (let hasMore = true; hasMore;) {
    hasMore = image.next(recordsPerStep);
    for (let chunk = image.take(); chunk !== undefined; chunk = image.take())
      loadChunk(copy, Buffer.concat(chunk));
  }
  image.close();
  for (const _ of finishLoading(copy));
  return stateHash(copy) === stateHash(state) ? "" : "what was read differs from what was written";
}

const recordsPerStep = 10_000;
