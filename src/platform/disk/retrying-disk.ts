import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import { type Clock, sleep } from "../clock.ts";
import type { Logger } from "../logger.ts";
import {
  type Disk,
  type DiskDone,
  DiskError,
  type DiskFile,
  type DiskLock,
  type LockOptions,
  type OpenOptions,
} from "./disk.ts";

/**
 * A Disk wrapper that retries calls after transient errors (see `DiskError.isPassing`). Each call is
 * retried for up to `msMax` ms, which may be Infinity.
 *
 * A network file system may execute a call and still report it as interrupted. A retried create then finds
 * the new file, and a retried rename or removal does not find the old name. Both cases count as success.
 */
export class RetryingDisk implements Disk {
  readonly #disk: Disk;
  readonly #retryPolicy: RetryPolicy;

  constructor(disk: Disk, clock: Clock, logger: Logger, msMax: number = limits.diskRetryMsMax) {
    this.#disk = disk;
    this.#retryPolicy = new RetryPolicy(clock, logger, msMax);
  }

  /** Sets the function that is called when a call runs out of space. The call is repeated if it returns a promise. */
  onNoSpace(freeSpace: () => Promise<void> | undefined): void {
    this.#retryPolicy.freeSpace = freeSpace;
  }

  /** Caps the retry time of all calls at `limits.diskRetryMsMax` from now on. */
  limitRetries(): void {
    this.#retryPolicy.msMax = Math.min(this.#retryPolicy.msMax, limits.diskRetryMsMax);
  }

  list(directory: string): Promise<string[]> {
    return this.#retryPolicy.call(() => this.#disk.list(directory));
  }

  makeDirectory(path: string): Promise<void> {
    return this.#retryPolicy.call(() => this.#disk.makeDirectory(path));
  }

  async open(path: string, options: OpenOptions): Promise<DiskFile> {
    const file = await this.#retryPolicy.call(
      () => this.#disk.open(path, options),
      (error) => (error.code === "EEXIST" ? this.#openNew(path, options, error) : Promise.reject(error)),
    );
    return new RetryingFile(file, this.#retryPolicy);
  }

  /**
   * Opens the empty file that an interrupted create left behind. Rethrows `error` if the file is not empty.
   */
  async #openNew(path: string, options: OpenOptions, error: DiskError): Promise<DiskFile> {
    const file = await this.#retryPolicy.call(() => this.#disk.open(path, { ...options, mode: "write" }));
    if ((await file.size()) === 0) return file;
    await file.close();
    throw error;
  }

  rename(from: string, to: string): Promise<void> {
    return this.#retryPolicy.call(() => this.#disk.rename(from, to), doneIfMissing);
  }

  remove(path: string): Promise<void> {
    return this.#retryPolicy.call(() => this.#disk.remove(path), doneIfMissing);
  }

  syncDirectory(path: string): Promise<void> {
    return this.#retryPolicy.call(() => this.#disk.syncDirectory(path));
  }

  get totalBytes(): Disk["totalBytes"] {
    return this.#disk.totalBytes;
  }

  get volumeId(): Disk["volumeId"] {
    return this.#disk.volumeId;
  }

  get inodeOf(): Disk["inodeOf"] {
    return this.#disk.inodeOf;
  }

  freeBytes(directory: string): Promise<number> {
    return this.#retryPolicy.call(() => this.#disk.freeBytes(directory));
  }

  lock(directory: string, options?: LockOptions): Promise<DiskLock> {
    return this.#disk.lock(directory, options);
  }
}

async function doneIfMissing(error: DiskError): Promise<void> {
  if (error.code !== "ENOENT") throw error;
}

const noParts: readonly Buffer[] = [];

class RetryingFile implements DiskFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #retryPolicy: RetryPolicy;
  /** State of the write in flight, kept in fields so that a write allocates nothing. */
  #parts: readonly Buffer[] = noParts;
  #position = 0;
  #done: DiskDone = () => {};
  #waitedMs = 0;

  constructor(file: DiskFile, retryPolicy: RetryPolicy) {
    this.path = file.path;
    this.#file = file;
    this.#retryPolicy = retryPolicy;
  }

  size(): Promise<number> {
    return this.#retryPolicy.call(() => this.#file.size());
  }

  read(into: Buffer, at: number, length: number, position: number): Promise<number> {
    return this.#retryPolicy.call(() => this.#file.read(into, at, length, position));
  }

  write(parts: readonly Buffer[], position: number, done: DiskDone): void {
    this.#file.write(parts, position, this.#written);
    this.#parts = parts;
    this.#position = position;
    this.#done = done;
    this.#waitedMs = 0;
  }

  readonly #written: DiskDone = (error) => {
    if (error !== undefined && this.#retryPolicy.shouldRetry(error, this.#waitedMs)) {
      void this.#writeAgain();
      return;
    }
    const freed = error && this.#retryPolicy.freeSpaceAfter(error);
    if (freed !== undefined) {
      void freed.then(() => this.#file.write(this.#parts, this.#position, this.#written));
      return;
    }
    const done = this.#done;
    this.#parts = noParts;
    done(error);
  };

  /** Repeats the whole write, since some of it may have been written. */
  async #writeAgain(): Promise<void> {
    this.#waitedMs = await this.#retryPolicy.wait(this.#waitedMs);
    this.#file.write(this.#parts, this.#position, this.#written);
  }

  /** Syncs are never repeated: after an error the data may be lost, and the next sync would not report that. */
  sync(done: DiskDone): void {
    this.#file.sync(done);
  }

  truncate(size: number): Promise<void> {
    return this.#retryPolicy.call(() => this.#file.truncate(size));
  }

  /** Ignores transient errors, because an interrupted close still closes the file. */
  close(): Promise<void> {
    return this.#file.close().catch((error: unknown) => {
      if (!(error instanceof DiskError) || !error.isPassing) throw error;
    });
  }
}

class RetryPolicy {
  msMax: number;
  freeSpace: (() => Promise<void> | undefined) | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;

  constructor(clock: Clock, logger: Logger, msMax: number) {
    this.#clock = clock;
    this.#logger = logger;
    this.msMax = msMax;
  }

  /**
   * Calls `task`, and retries it after transient errors. `onRetryError` handles any final error from a retry,
   * which may mean that an earlier attempt succeeded.
   */
  call<T>(
    task: () => Promise<T>,
    onRetryError: (error: DiskError) => Promise<T> = (error) => Promise.reject(error),
    waitedMs: number = 0,
  ): Promise<T> {
    return task().catch(async (error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      if (this.shouldRetry(error, waitedMs)) return this.call(task, onRetryError, await this.wait(waitedMs));
      const freed = this.freeSpaceAfter(error);
      if (freed !== undefined) return freed.then(() => this.call(task, onRetryError, waitedMs));
      if (waitedMs === 0) throw error;
      return onRetryError(error);
    });
  }

  /** Frees disk space if that can help after `error`, or returns undefined. A failed sync must not be repeated. */
  freeSpaceAfter({ code, call }: DiskError): Promise<void> | undefined {
    const lacksSpace = code === "ENOSPC" || code === "EDQUOT";
    return lacksSpace && call !== "syncDirectory" ? this.freeSpace?.() : undefined;
  }

  /** Whether to retry a call that failed with `error` and has already waited `waitedMs`. */
  shouldRetry(error: DiskError, waitedMs: number): boolean {
    if (!error.isPassing || waitedMs >= this.msMax) return false;
    reached("disk-call-retried");
    // Log once per call, and only after it has been retrying for a while.
    if (waitedMs >= logAfterMs && waitedMs < logAfterMs + pauseMsMax)
      this.#logger.error(`${error.message}: the system is short of a resource; trying again`);
    return true;
  }

  /**
   * Exponential backoff: waits as long as all previous delays combined, within limits. Resolves with the new
   * total.
   */
  async wait(waitedMs: number): Promise<number> {
    const ms = Math.min(pauseMsMax, Math.max(pauseMsMin, waitedMs));
    await sleep(this.#clock, ms);
    return waitedMs + ms;
  }
}

const pauseMsMin = 5;
const pauseMsMax = 500;
const logAfterMs = 1_000;
