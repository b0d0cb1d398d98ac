import { type Crash, survival, tornBytes } from "./crash.ts";
import { Pages, sectorBytes } from "./pages.ts";

/** A write or, if `bytes` is undefined, a truncation to `position`. */
export interface Change {
  readonly position: number;
  readonly bytes: Buffer | undefined;
  /**
   * Whether its sync failed. No later sync makes it durable, even a successful one, but it may still have
   * reached the disk.
   */
  isForgotten?: boolean;
  isDurable?: boolean;
}

/**
 * A file: its visible contents, its durable contents, and the changes between the two.
 *
 *     durable ──► change ─► change (durable) ─► change ──► current
 *
 * Changes are in the order in which they were made. A durable change can follow a non-durable one if another
 * handle synced it or if a sync failed.
 */
export class FileState {
  readonly current: Pages;
  readonly #durable: Pages;
  #changes: Change[] = [];

  /** If only `current` is given, all of it is durable. */
  constructor(current: Pages = new Pages(), durable: Pages = current.copy()) {
    this.current = current;
    this.#durable = durable;
  }

  /** Applies a change. */
  change(change: Change): void {
    apply(this.current, change);
    this.#changes.push(change);
    this.#settle();
  }

  /** Returns the changes that a sync starting now will make durable. */
  unsynced(): Change[] {
    return this.#changes.filter(({ isForgotten }) => isForgotten !== true);
  }

  synced(changes: readonly Change[]): void {
    for (const change of changes) change.isDurable = true;
    this.#settle();
  }

  flipBit(bit: number): void {
    this.current.flipBit(bit);
    this.#durable.flipBit(bit);
  }

  copy(): FileState {
    const copy = new FileState(this.current.copy(), this.#durable.copy());
    copy.#changes = this.#changes.map((change) => ({ ...change }));
    return copy;
  }

  /** Returns the file as it is after the machine stopped with the changes `inFlight` in progress. */
  afterCrash(crash: Crash, inFlight: readonly Change[]): FileState {
    const changes = [...this.#changes, ...inFlight];
    const remains = new Remains(this.#durable);
    const survives = survival(crash);
    const torn = crash.kind === "torn" ? changes.findLast(isTearable) : undefined;
    for (const change of changes) {
      if (change.bytes === undefined) remains.truncate(change, survives);
      else if (change === torn) remains.tear(change, tornBytes(crash, change.bytes.length));
      else remains.write(change, survives);
    }
    return new FileState(remains.image());
  }

  #settle(): void {
    let settled = 0;
    while (this.#changes[settled]?.isDurable === true) apply(this.#durable, this.#changes[settled++]!);
    if (settled > 0) this.#changes.splice(0, settled);
  }
}

function apply(image: Pages, { bytes, position }: Change): void {
  if (bytes === undefined) image.resize(position);
  else image.write(bytes, position);
}

function isTearable({ bytes, isDurable }: Change): boolean {
  return bytes !== undefined && isDurable !== true;
}

/**
 * Computes what a crash leaves of a file. The changes are replayed into a page cache, and a sector that was
 * written back is copied from the cache as it was at that point. A write to a sector therefore never survives
 * without the earlier writes to that sector.
 */
class Remains {
  readonly #cache: Pages;
  readonly #disk: Pages;
  #size: number;

  constructor(durable: Pages) {
    this.#cache = durable.copy();
    this.#disk = durable.copy();
    this.#size = durable.size;
  }

  truncate(change: Change, survives: () => boolean): void {
    this.#cache.resize(change.position);
    if (change.isDurable !== true && !survives()) return;
    this.#disk.resize(change.position);
    this.#size = change.position;
  }

  write({ bytes, position, isDurable = false }: Change, survives: () => boolean): void {
    const end = position + bytes!.length;
    const grows = end > this.#cache.size;
    this.#cache.write(bytes!, position);
    for (let sector = Math.floor(position / sectorBytes); sector * sectorBytes < end; sector++) {
      if (isDurable || survives()) this.#disk.takeSector(this.#cache, sector);
    }
    if (isDurable) this.#size = Math.max(this.#size, end);
    else if (grows && survives()) this.#size = this.#cache.size;
  }

  /** Preserves the first `count` bytes of a write, and the file size that they imply. */
  tear(change: Change, count: number): void {
    if (count === 0) return;
    this.write({ ...change, bytes: change.bytes!.subarray(0, count), isDurable: true }, () => true);
  }

  image(): Pages {
    this.#disk.resize(this.#size);
    return this.#disk;
  }
}
