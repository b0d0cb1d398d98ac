import { createHash } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { digestBytes, paddingAfter } from "../../log/snapshots/etcd-tail.ts";
import type { Clock } from "../../platform/clock.ts";
import type { HeldSnapshot, Replica } from "../../replica/contract.ts";
import { readBackup, takeBackup, verifyBackup } from "../../server/take-backup.ts";
import type { ResponseEncoder } from "../calls/answers.ts";
import type { Call } from "../calls/call.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";

/** A snapshot would contain only the first shard, and could not be restored. */
const sharded = new EtcdError(
  codes.failedPrecondition,
  "kvorum: one snapshot cannot hold a sharded cluster: use kvorum backup",
);

/**
 * Streams snapshots to etcd clients: a backup that `kvorum restore` reads, followed by the SHA-256 digest
 * that etcd clients expect.
 */
export class BackupSender {
  readonly #answers: ResponseEncoder;
  readonly #clock: Clock;
  #running = 0;

  constructor(answers: ResponseEncoder, clock: Clock) {
    this.#answers = answers;
    this.#clock = clock;
  }

  /** Takes a backup and streams it. The call ends when all of it is sent. */
  async send(call: Call, replica: Replica, version: string): Promise<void> {
    if (replica.store.shard.isSharded) throw sharded;
    if (this.#running >= limits.backupsMax) throw new KvorumError("BUSY", "too many backups are under way");
    this.#running++;
    try {
      const snapshot = await takeBackup(replica);
      await this.#stream(call, snapshot, version).finally(() => snapshot.release());
    } finally {
      this.#running--;
    }
    call.end();
  }

  async #stream(call: Call, snapshot: HeldSnapshot, version: string): Promise<void> {
    // Verify the file first. etcd clients check only the digest, which is computed here and would also match
    // a damaged file.
    await verifyBackup(snapshot, () => {
      if (call.isOver) throw canceled;
    });
    const digest = createHash("sha256");
    const buffer = Buffer.allocUnsafeSlow(blobBytes);
    const size = snapshot.bytes + paddingAfter(snapshot.bytes);
    for (let at = 0; at < size && !call.isOver;) {
      const blob =
        at < snapshot.bytes ? await readBackup(snapshot, at, buffer) : Buffer.alloc(size - snapshot.bytes);
      digest.update(blob);
      at += blob.length;
      await this.#sendChunk(call, blob, size - at + digestBytes, version);
    }
    await this.#sendChunk(call, digest.digest(), 0, version);
  }

  /**
   * Sends a chunk, and resolves when the client has read it. Rejects if the client reads nothing for a
   * minute.
   */
  async #sendChunk(call: Call, blob: Buffer, remaining: number, version: string): Promise<void> {
    const response = { blob, remaining_bytes: BigInt(remaining), version };
    const { buffer, length } = this.#answers.frameOf("SnapshotResponse", 0, response);
    if (call.isOver || call.send(buffer, 0, length, false)) return;
    await new Promise<void>((resolve, reject) => {
      const timer = this.#clock.after(limits.backupIdleMsMax, () => reject(idle));
      call.onDrained = () => {
        timer.cancel();
        resolve();
      };
      call.onOver = call.onDrained;
    });
  }
}

/**
 * Bytes of snapshot data per message. Larger messages raise the node's peak memory, since each one is copied.
 */
const blobBytes = 61_440;
const canceled = new EtcdError(codes.canceled, "context canceled");
const idle = new EtcdError(codes.deadlineExceeded, "etcdserver: the client does not read the snapshot");

/** Handles a Snapshot call, or refuses it if the node has no data directory. */
export function sendSnapshot(sender: BackupSender, call: Call, replica: Replica, version: string): void {
  if (replica.persistence === undefined) {
    call.refused(new EtcdError(codes.failedPrecondition, "etcdserver: a node in memory takes no snapshots"));
    return;
  }
  sender.send(call, replica, version).catch((error) => call.refused(errorOf(error)));
}
