import { createHash } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { digestBytes, zerosBehind } from "../../log/snapshots/etcd-tail.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Persistence } from "../../replica/contract.ts";
import type { Answers } from "../calls/answers.ts";
import type { Call } from "../calls/call.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";

/** Sends backups to clients that ask for a snapshot: what `kvorum restore` reads, with the digest that etcd's clients look for. */
export class BackupSender {
  readonly #answers: Answers;
  readonly #clock: Clock;
  #running = 0;

  constructor(answers: Answers, clock: Clock) {
    this.#answers = answers;
    this.#clock = clock;
  }

  /** Takes a backup and sends it. The call ends when the client has all of it. */
  async send(call: Call, persistence: Persistence, version: string): Promise<void> {
    if (this.#running >= limits.backupsMax) throw new KvorumError("BUSY", "too many backups are under way");
    this.#running++;
    try {
      const snapshot = await persistence.takeBackup();
      try {
        const digest = createHash("sha256");
        const size = snapshot.bytes + zerosBehind(snapshot.bytes);
        for (let at = 0; at < size && !call.isOver; ) {
          const blob =
            at < snapshot.bytes
              ? await snapshot.read(at, limits.backupReadBytesMax)
              : Buffer.alloc(size - snapshot.bytes);
          digest.update(blob);
          at += blob.length;
          await this.#piece(call, blob, size - at + digestBytes, version);
        }
        await this.#piece(call, digest.digest(), 0, version);
      } finally {
        await snapshot.release();
      }
    } finally {
      this.#running--;
    }
    call.end();
  }

  /** Sends a piece. Resolves when the client has taken it; one that takes nothing for a minute is given up. */
  async #piece(call: Call, blob: Buffer, remaining: number, version: string): Promise<void> {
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

const idle = new EtcdError(codes.deadlineExceeded, "etcdserver: the client does not read the snapshot");

/** Answers a call for a snapshot, or says why there is none. */
export function sendSnapshot(
  sender: BackupSender,
  call: Call,
  persistence: Persistence | undefined,
  version: string,
): void {
  if (persistence === undefined) {
    call.refused(new EtcdError(codes.failedPrecondition, "etcdserver: a node in memory takes no snapshots"));
    return;
  }
  sender.send(call, persistence, version).catch((error) => call.refused(errorOf(error)));
}
