import type { Value } from "../../src/http/api.ts";
import type { Argument } from "../cluster/ask.ts";
import { login } from "../cluster/login.ts";
import { globOf } from "../keys/pattern.ts";
import { batchesOf } from "../keys/scan.ts";
import { type Bytes, wire } from "../parts/bytes.ts";
import { Signal } from "../parts/signal.ts";
import { isKeyDenied, Job } from "./job.ts";
import { type Group, Removal } from "./removal.ts";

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
  #bytes = 0;

  constructor(filter: KeyFilter) {
    super(filter.db);
    this.filter = filter;
  }

  get isPartial(): boolean {
    return this.isFull || this.status !== "complete";
  }

  protected async *steps(): AsyncGenerator<void, void> {
    for await (const keys of this.scan(globOf(this.filter.pattern), this.filter.type)) {
      yield;
      for (const key of keys) {
        if (this.keys.has(key)) continue;
        this.#bytes += key.length;
        this.isFull = this.keys.size === previewKeysMax || this.#bytes > previewBytesMax;
        if (this.isFull) return;
        this.keys.add(key);
      }
    }
  }
}

/** Deletes the keys of a preview, and no others. */
export class Deletion extends Removal {
  /** When a deletion last sent or completed a request, in Unix ms, by database. */
  static readonly lastActiveMs = new Map<number, number>();
  readonly preview: DeletionPreview;
  /** Keys that the user may not delete. */
  denied = 0;
  readonly #batches: Iterator<Group, void>;

  constructor(preview: DeletionPreview) {
    super(preview.db);
    this.preview = preview;
    this.#batches = batchesOf(preview.keys);
  }

  /** Keys for which no DEL has been executed. */
  get remaining(): number {
    return this.preview.keys.size - this.done - this.missing - this.presumed - this.denied - this.unconfirmed;
  }

  protected async nextGroups(): Promise<readonly Group[] | undefined> {
    this.progress = 1 - this.remaining / this.preview.keys.size;
    const { done, value } = this.#batches.next();
    return done ? undefined : [value];
  }

  protected commandOf(keys: Group): Argument[] {
    return ["DEL", ...keys.map(wire)];
  }

  protected onRefusal(keys: Group, reply: Value): readonly Group[] | undefined {
    if (!isKeyDenied(reply)) return undefined;
    // One denied key rejects the whole command, so delete each key separately.
    if (keys.length > 1) return keys.map((key) => [key]);
    this.denied++;
    return [];
  }

  protected override send(): Promise<void> {
    const recordActivity = () => Deletion.lastActiveMs.set(this.db, Date.now());
    recordActivity();
    return super.send().finally(recordActivity);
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
    job?.run();
    this.changed();
  }
}

export const deletionForm = new DeletionForm();
