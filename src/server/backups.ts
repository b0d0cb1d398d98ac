import { assert } from "../base/assert.ts";
import { limits } from "../base/limits.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { HeldSnapshot } from "../replica/contract.ts";
import type { ClientContext } from "./context.ts";

/** A snapshot that a client reads with BACKUP. */
interface Backup {
  readonly id: number;
  readonly snapshot: HeldSnapshot;
  /** The read buffer. It is reused, because a connection executes one read at a time. */
  readonly buffer: Buffer;
  /** The idle timer, which ends the backup if the client stops reading. */
  timer: Timer;
}

/**
 * The snapshots that clients are reading with BACKUP: at most one per connection, and `limits.backupsMax` in
 * total.
 */
export class Backups {
  readonly #clock: Clock;
  /** Backups by connection; undefined while the snapshot is being taken. */
  readonly #byConnection = new Map<ClientContext, Backup | undefined>();
  /** Operations in flight (taking snapshots, closing files) that `close` waits for. */
  readonly #work = new Set<Promise<unknown>>();
  #nextId = 1;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the error if the connection cannot start a backup now, or "" if it can. */
  refusal(connection: ClientContext): string {
    if (this.#byConnection.has(connection))
      return "ERR a backup is under way on this connection: end it with BACKUP END first";
    return this.#byConnection.size < limits.backupsMax
      ? ""
      : `BUSY ${limits.backupsMax} backups are under way: try again when one has ended`;
  }

  /** Takes a snapshot for a connection. Rejects if that fails. */
  begin(connection: ClientContext, take: () => Promise<HeldSnapshot>): Promise<Backup> {
    assert(!this.#byConnection.has(connection), "a connection has at most one backup");
    this.#byConnection.set(connection, undefined);
    return this.#tracked(this.#begin(connection, take));
  }

  async #begin(connection: ClientContext, take: () => Promise<HeldSnapshot>): Promise<Backup> {
    try {
      const snapshot = await take();
      const buffer = Buffer.allocUnsafeSlow(limits.backupReadBytesMax);
      const backup = { id: this.#nextId++, snapshot, buffer, timer: this.#timer(connection) };
      this.#byConnection.set(connection, backup);
      if (connection.isGone || this.#isClosed) this.end(connection);
      return backup;
    } catch (error) {
      this.#byConnection.delete(connection);
      throw error;
    }
  }

  /** The backup with this id, if it belongs to the connection and has not ended. */
  find(connection: ClientContext, id: number): Backup | undefined {
    const backup = this.#byConnection.get(connection);
    return backup?.id === id ? backup : undefined;
  }

  /** Reads bytes of a backup, which are valid until the next read, and restarts its idle timer. */
  read(connection: ClientContext, backup: Backup, offset: number, length: number): Promise<Buffer> {
    backup.timer.cancel();
    backup.timer = this.#timer(connection);
    return backup.snapshot.read(offset, length, backup.buffer);
  }

  /** Releases the snapshot that a connection reads, if there is one. */
  end(connection: ClientContext): void {
    const backup = this.#byConnection.get(connection);
    if (backup === undefined) return;
    this.#byConnection.delete(connection);
    backup.timer.cancel();
    // If a file cannot be removed now, the next start removes it.
    this.#tracked(backup.snapshot.release()).catch(() => {});
  }

  /** Ends all backups. Resolves when their files are closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#byConnection.keys()) this.end(connection);
    while (this.#work.size > 0) await Promise.allSettled(this.#work);
  }

  #timer(connection: ClientContext): Timer {
    return this.#clock.after(limits.backupIdleMsMax, () => this.end(connection));
  }

  #tracked<T>(work: Promise<T>): Promise<T> {
    const tracked = work.finally(() => this.#work.delete(tracked));
    this.#work.add(tracked);
    return tracked;
  }
}
