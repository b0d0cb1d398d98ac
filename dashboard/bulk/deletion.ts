import type { Value } from "../../src/http/api.ts";
import { callAll, Failure, isError, isForbidden } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { login } from "../cluster/login.ts";
import { globOf } from "../keys/pattern.ts";
import { batchesOf } from "../keys/scan.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";
import { isKeyDenied, Job } from "./job.ts";

/** The bounds of the names that a preview holds in the browser's memory. */
const previewKeysMax = 1_000_000;
const previewBytesMax = 64_000_000;

/** Selects the keys to delete. */
export interface KeyFilter {
  readonly db: number;
  /** A glob pattern, as the user types it. */
  readonly pattern: string;
  /** A value type, or "" for all types. */
  readonly type: string;
}

const emptyFilter: KeyFilter = { db: 0, pattern: "", type: "" };

/** Collects the names of the keys that match a filter. */
export class DeletionPreview extends Job {
  readonly filter: KeyFilter;
  readonly keys = new Set<Bytes>();
  /** Whether more keys match than a preview can hold. */
  isFull = false;

  constructor(filter: KeyFilter) {
    super(filter.db);
    this.filter = filter;
  }

  get isPartial(): boolean {
    return this.isFull || this.status !== "complete";
  }

  protected async *steps(): AsyncGenerator<void, void> {
    let bytes = 0;
    for await (const keys of this.scan(globOf(this.filter.pattern), this.filter.type)) {
      yield;
      for (const key of keys) {
        bytes += key.length;
        this.isFull = this.keys.size === previewKeysMax || bytes > previewBytesMax;
        if (this.isFull) return;
        this.keys.add(key);
      }
    }
  }
}

/** Deletes the keys of a preview, and no others. Each key is in exactly one of the five counts. */
export class Deletion extends Job {
  /** When a deletion last sent or completed a request, in Unix ms, by database. */
  static readonly lastActiveMs = new Map<number, number>();
  readonly preview: DeletionPreview;
  deleted = 0;
  /** Keys that no longer existed. */
  missing = 0;
  /** Keys that the user may not delete. */
  denied = 0;
  /** Keys whose DEL has failed or has not been answered. It may have been applied, in some shards or in all. */
  unconfirmed = 0;
  /** Keys for which no DEL has been executed. */
  remaining: number;

  constructor(preview: DeletionPreview) {
    super(preview.db);
    this.preview = preview;
    this.remaining = preview.keys.size;
  }

  protected async *steps(): AsyncGenerator<void, void> {
    for (const batch of batchesOf(this.preview.keys)) {
      yield;
      const before = this.remaining;
      await this.#delete([batch]);
      if (this.remaining === before) {
        // One denied key rejects the whole command, so delete each key separately.
        yield;
        await this.#delete(batch.map((key) => [key]));
      }
      this.progress = 1 - this.remaining / this.preview.keys.size;
    }
  }

  /** Sends one DEL for each group of keys. */
  async #delete(groups: readonly (readonly Bytes[])[]): Promise<void> {
    const commands = groups.map((keys) => ["DEL", ...keys.map(wire)]);
    this.unconfirmed = groups.flat().length;
    this.remaining -= this.unconfirmed;
    const recordActivity = () => Deletion.lastActiveMs.set(this.db, Date.now());
    recordActivity();
    const replies = await callAll(cluster.base, this.db, commands).finally(recordActivity);
    for (const [i, reply] of replies.entries()) this.#count(reply, groups[i]!.length);
    const failed = replies.filter(isError).find((reply) => !isKeyDenied(reply));
    if (failed !== undefined) throw new Failure(failed.error);
  }

  #count(reply: Value, keys: number): void {
    if (isError(reply) && !isForbidden(reply)) return;
    this.unconfirmed -= keys;
    if (typeof reply === "number") {
      this.deleted += reply;
      this.missing += keys - reply;
    } else if (keys === 1 && isKeyDenied(reply)) this.denied++;
    else this.remaining += keys;
  }
}

/** The state of the view for deletion by pattern. `job` always belongs to the current filter. */
class DeletionForm extends Signal {
  filter = emptyFilter;
  job: DeletionPreview | Deletion | undefined;

  constructor() {
    super();
    login.onLogout(() => this.edit(emptyFilter));
  }

  get isDeleting(): boolean {
    return this.job instanceof Deletion && this.job.status === "running";
  }

  edit(filter: KeyFilter): void {
    this.filter = filter;
    this.replaceJob(undefined);
  }

  /** Stops the current job, and starts `job`. */
  replaceJob(job: DeletionPreview | Deletion | undefined): void {
    this.job?.stop();
    this.job = job;
    job?.listen(() => this.changed());
    void job?.run();
    this.changed();
  }
}

export const deletionForm = new DeletionForm();
