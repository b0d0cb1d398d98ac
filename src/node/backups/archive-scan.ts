import { limits } from "../../base/limits.ts";
import type { ArchiveWriter } from "../../log/archive/archive-name.ts";
import type { Clock } from "../../platform/clock.ts";
import type { ArchiveStore } from "./archive-store.ts";
import type { ArchiveBase, BackupCatalog } from "./backup-catalog.ts";

/** The progress of one pass over a member's files. */
interface Pass {
  /** The last name that was listed. */
  after: string;
  /** The last entry of the files so far. */
  index: number;
  /** The time of the backup after the last gap so far, or 0. */
  completeFromMs: number;
}

/** How long it is remembered whether other members have archived the entries of a gap. */
const verdictMs = 3_600_000;

/** Looks for missing files in a member's archive, a few pages at a time, so that its size does not affect the cost. */
export class ArchiveScan {
  readonly #store: ArchiveStore;
  readonly #catalog: BackupCatalog;
  readonly #clock: Clock;
  /** The longest that another healthy member takes to archive an entry. */
  readonly #lagMsMax: number;
  /** The result of `#isFilled` for each gap, with its monotonic expiry time. */
  readonly #verdicts = new Map<string, { readonly isFilled: boolean; readonly untilMs: number }>();
  #pass: Pass | undefined;
  #completeFromMs = 0;
  /** Where the archive began at the first pass. */
  #firstIndex: number | undefined;

  constructor(store: ArchiveStore, catalog: BackupCatalog, clock: Clock, everyMs: number) {
    this.#store = store;
    this.#catalog = catalog;
    this.#clock = clock;
    this.#lagMsMax = everyMs + 4 * limits.archiveIdlePauseMs;
  }

  /** Whether the period that the backups should cover has a gap that no member fills. */
  get isWindowShort(): boolean {
    return this.#completeFromMs > Math.max(0, this.#catalog.windowStartMs);
  }

  /** Continues the current pass. Resolves with false if it finds that no backup leads to the entry `endIndex`. */
  async advance(writer: ArchiveWriter, endIndex: number, pages: number): Promise<boolean> {
    await this.#catalog.refresh();
    for (let page = 0; page < pages; page++) {
      const pass = this.#pass ?? { after: "", index: 0, completeFromMs: 0 };
      const { files, next } = await this.#store.list(writer, pass.after);
      // The files are listed first, so that any that were pruned meanwhile precede the backups.
      const bases = await this.#catalog.bases();
      this.#pass = undefined;
      if (bases.length === 0) return false;
      const ranges = files.filter(({ previousIndex }) => previousIndex <= endIndex);
      const isLast = next === undefined || ranges.length < files.length;
      const end = isLast ? [{ previousIndex: endIndex, lastIndex: endIndex }] : [];
      for (const { previousIndex, lastIndex } of [...ranges, ...end]) {
        const index = Math.max(pass.index, bases[0]!.index);
        this.#firstIndex ??= previousIndex;
        if (previousIndex > index) {
          const base = bases.find((one) => one.index >= previousIndex);
          if (base === undefined) return false;
          // Backups from before archiving was enabled have no log.
          const isStart = previousIndex === this.#firstIndex && previousIndex === base.index;
          const matters = !isStart && base.atMs > this.#catalog.windowStartMs;
          if (matters && !(await this.#isFilled(writer, index, previousIndex, base)))
            pass.completeFromMs = base.atMs;
        }
        pass.index = Math.max(index, lastIndex);
      }
      this.#completeFromMs = Math.max(isLast ? 0 : this.#completeFromMs, pass.completeFromMs);
      if (isLast) break;
      this.#pass = { ...pass, after: next };
    }
    return true;
  }

  /** Whether other members have archived the entries after `from` up to `to`, or may still be about to. */
  async #isFilled(writer: ArchiveWriter, from: number, to: number, base: ArchiveBase): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs();
    for (const [gap, { untilMs }] of this.#verdicts) if (untilMs <= nowMs) this.#verdicts.delete(gap);
    const known = this.#verdicts.get(`${from} ${to}`);
    if (known !== undefined) return known.isFilled;
    const others = (await this.#catalog.otherWriters()).map((nodeId) => ({ ...writer, nodeId }));
    const isRecent = others.length > 0 && Math.abs(this.#clock.wallMs() - base.atMs) < this.#lagMsMax;
    const isFilled = isRecent || (await this.#coveredIndex(others, from, to)) >= to;
    this.#verdicts.set(`${from} ${to}`, {
      isFilled,
      untilMs: nowMs + (isRecent ? this.#lagMsMax : verdictMs),
    });
    return isFilled;
  }

  async #coveredIndex(writers: readonly ArchiveWriter[], from: number, to: number): Promise<number> {
    let index = from;
    for (const writer of writers) {
      // That member may have pruned the part of the gap that precedes the window.
      const [first] = (await this.#store.list(writer, "")).files;
      if (first !== undefined && first.coveredWallMs <= this.#catalog.windowStartMs + this.#lagMsMax)
        index = Math.max(index, first.previousIndex);
      index = await this.#store.coveredIndex(writer, index, to);
      if (index >= to) return index;
    }
    return index > from ? this.#coveredIndex(writers, index, to) : index;
  }
}
