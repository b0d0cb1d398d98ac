import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { ConnectionError, isTransientError } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { refusalToEmpty, totalOf } from "../databases.ts";
import { MetadataTransfer } from "../redis/metadata-transfer.ts";
import { RedisSource } from "../redis/redis-source.ts";
import type { SourceParts } from "../source.ts";
import { ChangeFeed, feedName } from "./change-feed.ts";
import { type FollowControl, ResyncError } from "./contract.ts";
import { FollowSession } from "./follow-session.ts";
import type { SourceStats } from "./source-stats.ts";

const retryMs = 250;

/** Runs `kvorum import --follow`: starts a new session after each temporary failure, until one finishes. */
export class FollowImport {
  readonly #parts: SourceParts;
  readonly #control: FollowControl;
  readonly #metadata: MetadataTransfer;
  readonly #abort = new AbortController();
  #source: RedisSource;
  /** The nodes of the source, which are tried in turn if one is unavailable. */
  #addresses: readonly string[];
  /** The last statistics of the previous session. */
  #stats: SourceStats | undefined;

  constructor(parts: SourceParts, control: FollowControl) {
    this.#parts = parts;
    this.#control = control;
    this.#metadata = new MetadataTransfer(parts, "copy");
    this.#source = new RedisSource(parts.name, parts.options);
    this.#addresses = [this.#source.address];
  }

  async run(): Promise<void> {
    const parts = this.#parts;
    const control = this.#control;
    await this.#refuseOppositeImport();
    let feed = await this.#connect().catch((error: unknown) => {
      // Redis Cluster lists a new replica as a primary until the other nodes have heard of the change.
      if (!(error instanceof ResyncError)) throw error;
      return this.#reconnect(error, systemClock.monotonicMs() + limits.followRetryMsMax);
    });
    control.notice(`copying all keys of ${this.#source.address}`);
    let deadlineMs: number | undefined;
    for (;;) {
      try {
        return await new FollowSession({
          ...parts,
          source: this.#source,
          feed,
          metadata: this.#metadata,
          control,
        }).run();
      } catch (error) {
        const cause = feed.failure ?? error;
        if (this.#abort.signal.aborted || !isTemporary(cause)) throw cause;
        parts.bars.stop();
        control.notice(`${cause.message}; comparing all keys again`);
        this.#stats = feed.stats;
        // Once the finish is requested, all further failures share one deadline, so that it cannot take forever.
        const untilMs = deadlineMs ?? systemClock.monotonicMs() + limits.followRetryMsMax;
        if (control.isFinishRequested) deadlineMs = untilMs;
        feed = await this.#reconnect(cause, untilMs);
        parts.report.clearProblems();
        parts.report.same = 0;
      }
    }
  }

  close(reason: string): void {
    this.#abort.abort();
    this.#source.close(reason);
  }

  /** Starts tracking. Rejects if the source seems to have lost its data. */
  async #connect(): Promise<ChangeFeed> {
    const source = this.#source;
    const isEmpty = totalOf(await source.databases()) === 0;
    const feed = new ChangeFeed(source);
    await feed.start();
    await feed.sync();
    const stats = await feed.poll();
    const earlier = this.#stats;
    if (earlier !== undefined) stats.checkDataLoss(earlier);
    // If the same processes are now empty, a client has deleted the keys, which is a change like any other.
    if (isEmpty && (earlier === undefined || !stats.hasSameProcesses(earlier))) throw refusalToEmpty();
    this.#addresses = [...new Set([source.address, ...source.otherNodes])];
    return feed;
  }

  async #reconnect(cause: Error, untilMs: number): Promise<ChangeFeed> {
    const { name, options, cluster } = this.#parts;
    let { message } = cause;
    for (let attempt = 0; systemClock.monotonicMs() < untilMs; attempt++) {
      this.#source.close(message);
      await sleep(retryMs, undefined, { signal: this.#abort.signal });
      this.#source = new RedisSource(name, options, this.#addresses[attempt % this.#addresses.length]);
      try {
        await cluster.reconnect();
        await cluster.databases();
        return await this.#connect();
      } catch (error) {
        if (!isTemporary(error)) throw error;
        message = error.message;
      }
    }
    throw new KvorumError(
      "ERR",
      `the import could not continue for ${limits.followRetryMsMax / 1_000} s (${message}): the copy is incomplete; run the same command again`,
    );
  }

  /** Two imports in opposite directions would overwrite new values with old ones. */
  async #refuseOppositeImport(): Promise<void> {
    if (await this.#parts.cluster.hasClient(feedName))
      throw new KvorumError(
        "ERR",
        "the destination is the source of another import with --follow: finish that one first",
      );
  }
}

/** Matches the messages of failures that end by themselves, including those that quote a server's error. */
const temporaryErrors =
  /\b(?:LOADING|BUSY|CLUSTERDOWN|MASTERDOWN|TRYAGAIN|MOVED|UNKNOWN_OUTCOME) |max number of clients|while its keys were listed/;

function isTemporary(error: unknown): error is Error {
  if (error instanceof ResyncError || temporaryErrors.test(String(error))) return true;
  return error instanceof ConnectionError ? error.code !== "REFUSED" : isTransientError(error);
}
