import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { ConnectionError, isTransientError } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { visible } from "../../remote/escape.ts";
import { isUnknownOutcome } from "../cluster-keys.ts";
import { clusterModeWarnings } from "../cluster-mode.ts";
import { refusalToEmpty, totalOf } from "../databases.ts";
import { watchingEvictions } from "../evictions.ts";
import { MetadataTransfer } from "../redis/metadata-transfer.ts";
import { RedisSource } from "../redis/redis-source.ts";
import type { SourceParts } from "../source.ts";
import { ChangeFeed, feedName } from "./change-feed.ts";
import { type FollowControl, ResyncError } from "./contract.ts";
import { DeletionGuard } from "./deletion-guard.ts";
import { FollowSession } from "./follow-session.ts";
import { checkServer } from "./preflight.ts";
import { PrimaryWatch } from "./primary-watch.ts";
import type { SourceStats } from "./source-stats.ts";

const retryMs = 250;

/** Runs `kvorum import --follow`: starts a new session after each temporary failure, until one finishes. */
export class FollowImport {
  readonly #parts: SourceParts;
  readonly #control: FollowControl;
  readonly #metadata: MetadataTransfer;
  readonly #abort = new AbortController();
  readonly #guard: DeletionGuard;
  readonly #sourceWatch: PrimaryWatch;
  readonly #destinationWatch: PrimaryWatch;
  readonly #warnings = new Set<string>();
  #source: RedisSource;
  #feed: ChangeFeed | undefined;
  /** The nodes of a source that is a cluster, which are tried in turn if one is unavailable. */
  #addresses: readonly string[] = [];
  /** The last statistics of the previous session. */
  #stats: SourceStats | undefined;

  constructor(parts: SourceParts, control: FollowControl) {
    this.#parts = parts;
    this.#control = control;
    this.#metadata = new MetadataTransfer(parts, "copy");
    this.#guard = new DeletionGuard(control);
    this.#source = new RedisSource(parts.name, parts.options);
    this.#sourceWatch = new PrimaryWatch(this.#source.nodes.login, (reason) => this.#feed?.fail(reason));
    this.#destinationWatch = new PrimaryWatch(parts.cluster.login, (reason, former) => {
      this.#feed?.fail(reason);
      parts.cluster.disconnect(former, reason);
    });
  }

  async run(): Promise<void> {
    const parts = this.#parts;
    const control = this.#control;
    const given = { source: this.#source.address, destination: parts.cluster.primaries };
    this.#sourceWatch.track([given.source]);
    this.#destinationWatch.track(given.destination);
    let feed = await this.#connect(0).catch((error: unknown) => {
      // A failover may be in progress. Other errors at the start are more likely a wrong address.
      if (!(error instanceof ResyncError)) throw error;
      control.notice(`${error.message}; waiting for a primary`);
      return this.#reconnect(error, systemClock.monotonicMs() + limits.followRetryMsMax);
    });
    if (!this.#source.isKvorum) this.#announcePrimary("source", [given.source], [this.#source.address]);
    this.#announcePrimary("destination", given.destination, parts.cluster.primaries);
    let deadlineMs: number | undefined;
    for (;;) {
      control.notice(`copying all keys of ${this.#source.address}`);
      try {
        const session = new FollowSession({
          ...parts,
          source: this.#source,
          feed,
          metadata: this.#metadata,
          control,
          guard: this.#guard,
          sourceWatch: this.#sourceWatch,
          destinationWatch: this.#destinationWatch,
        });
        // Each session restores the keys that were evicted before it.
        return await watchingEvictions(parts.cluster, parts.report, () => session.run());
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
    this.#feed?.fail(reason);
    this.#sourceWatch.close();
    this.#destinationWatch.close();
  }

  /** Connects to the current primaries and checks them. `attempt` selects one of the source's nodes. */
  async #connect(attempt: number): Promise<ChangeFeed> {
    const { name, options, cluster, report } = this.#parts;
    const watches = [this.#sourceWatch, this.#destinationWatch];
    await Promise.all(watches.map((watch) => watch.refresh()));
    this.#abort.signal.throwIfAborted();
    this.#warn(watches.flatMap(({ warnings }) => warnings));
    const addresses = [...new Set([...this.#sourceWatch.primaries, ...this.#addresses])];
    const source = new RedisSource(name, options, addresses[attempt % addresses.length]);
    const feed = new ChangeFeed(source);
    this.#source = source;
    this.#feed = feed;
    await cluster.reconnect(this.#destinationWatch.primaries);
    if (this.#stats === undefined) await this.#refuseOppositeImport();
    await this.#startFeed(source, feed);
    await this.#checkServers();
    await cluster.databases();
    report.warnings = await clusterModeWarnings(cluster, source.info);
    this.#warn(report.warnings);
    if (feed.failure !== undefined) throw feed.failure;
    this.#addresses = source.clusterNodes;
    // A replaced kvorum leader answers no linearizable read, so it needs no watch.
    this.#sourceWatch.track(source.isKvorum ? [] : source.nodes.owners.nodes);
    this.#destinationWatch.track(cluster.primaries);
    await Promise.all(watches.map((watch) => watch.refresh()));
    this.#warn(watches.flatMap(({ warnings }) => warnings));
    return feed;
  }

  /** Checks every Redis primary, because each has its own users, and at the start one member of kvorum. */
  async #checkServers(): Promise<void> {
    const parts = this.#parts;
    const { cluster } = parts;
    const { owners, login } = this.#source.nodes;
    for (const address of owners.nodes) this.#warn(await checkServer(address, login, "source", parts));
    const check = async (address: string): Promise<void> =>
      this.#warn(await checkServer(address, cluster.login, "destination", parts));
    for (const address of cluster.primaries) await check(address);
    if (!cluster.isKvorum || this.#stats !== undefined) return;
    for (const address of cluster.seeds) {
      try {
        return await check(address);
      } catch (error) {
        if (!isTemporary(error) || address === cluster.seeds.at(-1)) throw error;
      }
    }
  }

  #announcePrimary(end: string, given: readonly string[], used: readonly string[]): void {
    if (given.length === 1 && !used.includes(given[0]!))
      this.#control.notice(
        visible(`the ${end} ${given[0]} is a replica or Sentinel; using its primary ${used[0]}`),
      );
  }

  #warn(warnings: readonly string[]): void {
    for (const warning of warnings) {
      if (!this.#warnings.has(warning)) this.#control.notice(`warning: ${visible(warning)}`);
      this.#warnings.add(warning);
    }
  }

  /** Starts tracking. Rejects if the source seems to have lost its data. */
  async #startFeed(source: RedisSource, feed: ChangeFeed): Promise<void> {
    const isEmpty = totalOf(await source.databases()) === 0;
    await feed.start();
    await feed.sync();
    const stats = await feed.poll();
    const earlier = this.#stats;
    if (earlier !== undefined) stats.checkDataLoss(earlier);
    // If the same processes are now empty, a client has deleted the keys, which is a change like any other.
    if (isEmpty && (earlier === undefined || !stats.hasSameProcesses(earlier))) throw refusalToEmpty();
  }

  async #reconnect(cause: Error, untilMs: number): Promise<ChangeFeed> {
    let { message } = cause;
    for (let attempt = 0; systemClock.monotonicMs() < untilMs; attempt++) {
      this.#source.close(message);
      await sleep(retryMs, undefined, { signal: this.#abort.signal });
      try {
        return await this.#connect(attempt);
      } catch (error) {
        if (!isTemporary(error)) throw error;
        message = error.message;
      }
    }
    throw new KvorumError(
      "ERR",
      `the import could not continue for ${limits.followRetryMsMax / 1_000} s (${message}): the copy is incomplete; run the command again with the addresses of the current primaries`,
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
  /\b(?:LOADING|BUSY|CLUSTERDOWN|MASTERDOWN|TRYAGAIN|MOVED|READONLY|NOREPLICAS|UNKNOWN_OUTCOME) |max number of clients|while its keys were listed/;

function isTemporary(error: unknown): error is Error {
  if (error instanceof ResyncError || isUnknownOutcome(error) || temporaryErrors.test(String(error)))
    return true;
  return error instanceof ConnectionError ? error.code !== "REFUSED" : isTransientError(error);
}
