import { KvorumError } from "../base/errors.ts";
import { halfSipHash } from "../base/hash/half-sip-hash.ts";
import { limits } from "../base/limits.ts";
import type { Clock } from "../platform/clock.ts";
import type { Cursor, UserCursors } from "../protocol/command-observer.ts";

interface Entry {
  readonly cursor: Cursor;
  readonly user: string;
  readonly deadlineMs: number;
}

/** Some clients store an ID in a signed 32-bit integer. */
const idMax = 2 ** 31 - 1;

/** The cursors of FT.AGGREGATE at this member. They are neither replicated nor tied to a connection. */
export class Cursors {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #entries = new Map<number, Entry>();
  #bytes = 0;
  /** IDs count up from a hash of the run ID and the time, so that an ID of another member, or from before a restart, is unknown here. */
  #lastId: number;

  /** `workingBytesMax` is the memory that one command may use. */
  constructor(clock: Clock, runId: string, workingBytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = Math.min(limits.cursorBytesMax, Math.floor(workingBytesMax / 2));
    const seed = Uint8Array.from(Buffer.from(`${runId} ${clock.wallMs()}`));
    this.#lastId = halfSipHash(0, 0, new DataView(seed.buffer), 0, seed.length);
  }

  of(user: string): UserCursors {
    const find = (id: number): Cursor | undefined => {
      const entry = this.#entries.get(id);
      return entry?.user === user && entry.deadlineMs > this.#clock.monotonicMs() ? entry.cursor : undefined;
    };
    return {
      find,
      add: (cursor) => this.#add(cursor, user),
      delete: (id) => find(id) !== undefined && this.#delete(id),
    };
  }

  /** Deletes the cursors that have been idle for too long. */
  tick(nowMs: number): void {
    for (const [id, { deadlineMs }] of this.#entries) if (deadlineMs <= nowMs) this.#delete(id);
  }

  #add(cursor: Cursor, user: string): number {
    if (this.#entries.size >= limits.cursorsMax)
      throw new KvorumError(
        "TOO_LARGE",
        `a member may have ${limits.cursorsMax} cursors: read or delete some, or use a lower MAXIDLE`,
      );
    if (this.#bytes + cursor.bytes > this.#bytesMax)
      throw new KvorumError(
        "TOO_LARGE",
        `the cursors of a member may hold ${this.#bytesMax} bytes: read or delete some, or request fewer rows or properties`,
      );
    this.#lastId = (this.#lastId % idMax) + 1;
    this.#entries.set(this.#lastId, { cursor, user, deadlineMs: this.#clock.monotonicMs() + cursor.idleMs });
    this.#bytes += cursor.bytes;
    return this.#lastId;
  }

  #delete(id: number): boolean {
    this.#bytes -= this.#entries.get(id)!.cursor.bytes;
    return this.#entries.delete(id);
  }
}
