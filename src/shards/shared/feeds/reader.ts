import { parseAddress } from "../../../base/address.ts";
import { limits } from "../../../base/limits.ts";
import { CorruptFrameError, FieldReader } from "../../../peers/fields.ts";
import type { Stream } from "../../../platform/net/net.ts";
import { delayAfter } from "../../../platform/retry.ts";
import type { ShardMember } from "../../../protocol/shard-map.ts";
import type { ShardParts } from "../../parts.ts";
import { FrameStream } from "../frame-stream.ts";
import { nearestPeer } from "../gateway-link.ts";
import { type FeedName, type FeedRecord, type FeedRequest, feedFrames, readRecord } from "./protocol.ts";

export interface FeedConsumer {
  readonly name: FeedName;
  /** Whether a client of this member needs the feeds. */
  isWanted(): boolean;
  /** Called once for each record, in the order of its shard. The records are valid only during the call. */
  received(records: Iterable<FeedRecord>, ageMs: number, shard: number): void;
  /** Called if a shard is new, gone or unreachable, so that records may be late or missing. */
  interrupted?(): void;
  /** Called if a flush has found no keys in a shard. */
  flushedEmpty?(shard: number): void;
}

interface ReaderOptions {
  readonly shard: number;
  readonly consumer: FeedConsumer;
  /** The monotonic time from which records are needed. */
  readonly sinceMs: number;
  readonly isNewShard: boolean;
  /** Called when `isStarting` becomes false. */
  readonly onStarted: () => void;
}

/** The pause after all members of the shard have failed. */
const backoff = { minMs: 50, maxMs: 500 };
/** A shard counts as unreachable after this time without a connection. An election is quicker. */
const unreachableMs = 2_000;

/** Reads a feed of another shard at one of its members. If that fails, it continues at the next without a gap. */
export class FeedReader {
  /** Whether the first connection is being opened, and the shard does not count as unreachable yet. */
  isStarting = true;
  /** Whether the shard is unreachable, and the consumer has been told. */
  isInterrupted = false;
  readonly #parts: ShardParts;
  readonly #options: ReaderOptions;
  #peers: readonly string[] = [];
  /** The last revision that was received. */
  #revision: number | undefined;
  #frames: FrameStream | undefined;
  /** Cancels the connection attempt; undefined unless a connection exists or is being opened. */
  #cancel: (() => void) | undefined;
  /** Since when there has been no connection; undefined while there is one. */
  #downSinceMs: number | undefined;
  /** The members that were tried since the last pause, and those whose backlog was too short. */
  readonly #tried = new Set<string>();
  readonly #incomplete = new Set<string>();
  #failedRounds = 0;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #renewAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ShardParts, options: ReaderOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#downSinceMs = parts.server.clock.monotonicMs();
  }

  /** `members` is undefined if the map no longer has the shard, or cannot be trusted. */
  tick(members: readonly ShardMember[] | undefined): void {
    const { requests, server } = this.#parts;
    const { shard, consumer } = this.#options;
    const nowMs = server.clock.monotonicMs();
    const peers = members?.map(({ peer }) => peer) ?? this.#peers;
    if (nowMs >= this.#renewAtMs || peers.some((peer) => !this.#peers.includes(peer))) {
      this.#renewAtMs = nowMs + limits.feedBacklogMs / 6;
      for (const peer of peers) requests.ask([peer], shard, `record-${consumer.name}`, {}).catch(() => {});
    }
    this.#peers = peers;
    if (!this.isInterrupted && nowMs - (this.#downSinceMs ?? nowMs) > unreachableMs) {
      this.isInterrupted = true;
      if (members !== undefined) consumer.interrupted?.();
      this.#endStart();
    }
    if (this.#cancel === undefined && nowMs >= this.#retryAtMs) this.#connect();
  }

  close(): void {
    this.#frames?.close();
    this.#cancel?.();
    [this.#frames, this.#cancel] = [undefined, undefined];
  }

  #connect(): void {
    const { network, server } = this.#parts;
    const nowMs = server.clock.monotonicMs();
    this.close();
    this.#downSinceMs ??= nowMs;
    const untried = this.#peers.filter((peer) => !this.#tried.has(peer));
    const peer = nearestPeer(untried, network.self.peer);
    const address = parseAddress(peer);
    if (address === undefined) {
      this.#tried.clear();
      this.#retryAtMs = nowMs + delayAfter(++this.#failedRounds, backoff);
      return;
    }
    this.#tried.add(peer);
    this.#cancel = network.tunnel(address, this.#options.consumer.name, {
      opened: (stream) => this.#opened(stream, peer),
      failed: () => this.#connect(),
    });
  }

  #opened(stream: Stream, peer: string): FrameStream {
    const { clock } = this.#parts.server;
    const { shard, sinceMs, isNewShard, consumer } = this.#options;
    const request: FeedRequest = {
      shard,
      after: this.#revision,
      ageMs: clock.monotonicMs() - sinceMs,
      isNewShard,
    };
    const frames = new FrameStream(stream, clock, {
      received: (type, payload) => {
        if (type === feedFrames.start) this.#started(peer, payload[0] === 1);
        else if (type === feedFrames.emptyFlush) consumer.flushedEmpty?.(shard);
        else this.#received(payload);
      },
      closed: () => this.#connect(),
    });
    this.#frames = frames;
    frames.send(feedFrames.request, Buffer.from(JSON.stringify(request)));
    return frames;
  }

  #started(peer: string, isComplete: boolean): void {
    const { shard, consumer, isNewShard } = this.#options;
    // A gap is accepted only after all other members have been tried.
    if (!isComplete && !this.#incomplete.has(peer)) {
      this.#incomplete.add(peer);
      this.#connect();
      return;
    }
    if (!isComplete)
      this.#parts.server.logger.info(
        `clients may have missed changes in shard ${shard}: no member has its ${consumer.name} after revision ${this.#revision}`,
      );
    const isLate = this.#revision === undefined && (isNewShard || this.isInterrupted);
    if (!isComplete || isLate) consumer.interrupted?.();
    this.#tried.clear();
    this.#incomplete.clear();
    [this.#downSinceMs, this.#failedRounds, this.isInterrupted] = [undefined, 0, false];
    this.#endStart();
  }

  #endStart(): void {
    this.isStarting = false;
    this.#options.onStarted();
  }

  #received(payload: Buffer): void {
    const { shard, consumer } = this.#options;
    const fields = new FieldReader();
    fields.begin(payload, 0, payload.length);
    try {
      const [revision, ageMs] = [fields.u48(), fields.u32()];
      if (fields.left > 0) consumer.received(recordsAfter(this.#revision ?? 0, fields), ageMs, shard);
      this.#revision = revision;
    } catch (error) {
      if (!(error instanceof CorruptFrameError)) throw error;
      this.#connect();
    }
  }
}

/** Members divide the records into batches differently, so the first batch may begin with known ones. */
function* recordsAfter(revision: number, fields: FieldReader): Iterable<FeedRecord> {
  while (fields.left > 0) {
    const record = readRecord(fields);
    if (record.revision > revision) yield record;
  }
}
