import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { type Counts, countChunk } from "../../engine/snapshot/chunk.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { readSnapshotFile, type SnapshotMeta } from "./snapshot-file.ts";

/**
 * Verifies a whole snapshot or backup (same format): checksums, records, sessions, and the counts in the
 * header. Resolves with the header. Rejects with KvorumError at the first corruption.
 */
export async function verifySnapshot(
  disk: FileSource,
  path: string,
  onProgress?: (part: number) => void,
): Promise<SnapshotMeta> {
  const found: Counts = { keys: new Array<number>(limits.databases).fill(0), sessions: 0 };
  const meta = await readSnapshotFile(
    disk,
    path,
    (chunk, { revision }) => countChunk(chunk, revision, found),
    onProgress,
  );
  const problem = countProblem(found, meta);
  if (problem === "") return meta;
  throw new KvorumError("ERR", `${path} is damaged: ${problem}`, { kind: "damaged" });
}

/**
 * Describes a mismatch between the counted keys and sessions and the snapshot header, or returns "" if they
 * match.
 */
export function countProblem(found: Counts, meta: SnapshotMeta): string {
  const differs = (_: number, db: number): boolean => (found.keys[db] ?? 0) !== (meta.keys[db] ?? 0);
  if (found.keys.some(differs) || meta.keys.some(differs))
    return `it holds ${found.keys} keys, and should hold ${meta.keys}`;
  if (found.sessions !== meta.sessions)
    return `it holds ${found.sessions} sessions, and should hold ${meta.sessions}`;
  return "";
}
