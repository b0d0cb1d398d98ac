import { KvorumError } from "../base/errors.ts";
import type { SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../log/snapshots/verify-snapshot.ts";
import type { ReadableFile } from "../platform/disk/disk.ts";
import { catchUp } from "../replica/caller.ts";
import type { HeldSnapshot, Replica } from "../replica/contract.ts";

/**
 * Takes a snapshot that contains every write that the cluster acknowledged before this call, which a
 * linearizable read ensures. Rejects with CLUSTERDOWN if that read fails or this member's data differs from
 * another's. `allowsStale` skips both checks. The replica must have a data directory.
 */
export async function takeBackup(replica: Replica, allowsStale: boolean = false): Promise<HeldSnapshot> {
  refuseUnavailable(replica);
  if (!allowsStale) await confirmCurrent(replica);
  return replica.persistence!.takeBackup();
}

/** Waits until this member has all acknowledged writes. Rejects with CLUSTERDOWN if it cannot, or if its data differs from another's. */
export async function confirmCurrent(replica: Replica): Promise<void> {
  const error = await catchUp(replica);
  if (error !== "") throw notCurrent(error);
  refuseUnavailable(replica);
  if (replica.persistence !== undefined) refuseDivergent(replica);
}

/** Whether `takeBackup` rejected because the member could not confirm that its data is current and correct. No snapshot was taken then. */
export function isNotCurrent(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "CLUSTERDOWN";
}

/**
 * Throws CLUSTERDOWN if the state check has raised an alarm. If `failedChecks`, an earlier count of failed
 * checks, is given, also throws if one has failed since.
 */
export function refuseDivergent({ persistence }: Replica, failedChecks?: number): void {
  const { alarm, failed } = persistence!.stateCheck;
  if (alarm !== "none" || failed > (failedChecks ?? failed))
    throw new KvorumError(
      "CLUSTERDOWN",
      "the state check found that this node's data differs from another member's",
    );
}

/** Throws if the member has no usable state, for example while it loads a snapshot. */
export function refuseUnavailable({ availability }: Replica): void {
  if (availability.readError !== undefined) throw notCurrent(availability.readError);
}

/**
 * Creates the error for a member that cannot confirm that its data is current. `error` is the cause as an
 * error reply, such as "CLUSTERDOWN no leader is known: this was not applied, try again".
 */
function notCurrent(error: string): KvorumError {
  const [cause] = error.replace(/^\S+ /, "").split(":", 1);
  return new KvorumError("CLUSTERDOWN", `this node cannot confirm that its data is current (${cause})`);
}

/**
 * Reads snapshot bytes at `offset` into `into`, and resolves with the filled part (shorter at the end of the
 * file). Rejects if the file was truncated.
 */
export async function readBackup(snapshot: HeldSnapshot, offset: number, into: Buffer): Promise<Buffer> {
  const chunk = await snapshot.read(offset, into.length, into);
  if (chunk.length > 0 || offset >= snapshot.bytes) return chunk;
  throw new KvorumError("ERR", `the snapshot is truncated after ${offset} bytes: check the node's disk`);
}

/** Checks all checksums and counts of a snapshot, and resolves with its header. `onProgress` may throw to abort. */
export function verifyBackup(snapshot: HeldSnapshot, onProgress: () => void): Promise<SnapshotMeta> {
  const file: ReadableFile = {
    path: `up to entry ${snapshot.index}`,
    size: async () => snapshot.bytes,
    read: async (into, at, length, position) =>
      (await readBackup(snapshot, position, into.subarray(at, at + length))).length,
    close: async () => {},
  };
  return verifySnapshot({ open: async () => file }, file.path, onProgress);
}
