import { limits } from "../../../base/limits.ts";
import { parseJson } from "../../../engine/state/shard/ownership.ts";
import { FieldWriter } from "../../../peers/fields.ts";
import type { Stream } from "../../../platform/net/net.ts";
import { catchUp } from "../../../replica/caller.ts";
import type { ShardParts } from "../../parts.ts";
import { FrameStream } from "../frame-stream.ts";
import { type FeedName, type FeedRecord, type FeedRequest, feedFrames, writeRecord } from "./protocol.ts";

/** The records of whole revisions, up to `revision`. */
interface Batch {
  readonly records: Buffer;
  readonly revision: number;
  readonly atMs: number;
  /** Whether they are from entries that were in the log at startup. These may be much older than `atMs`. */
  readonly isReplayed: boolean;
}

const batchBytesMax = 262_144;
/** The estimated memory of a batch, in addition to its records. */
const batchOverheadBytes = 200;

/**
 * Serves one feed of this member's shard. All members apply the same changes with the same revisions, and keep the
 * recent ones in a backlog, so a reader can continue at any of them.
 */
export class FeedSource {
  readonly #parts: ShardParts;
  readonly #listen: () => () => void;
  /** Stops recording; undefined unless the feed is being recorded. */
  #stop: (() => void) | undefined;
  #keptUntilMs = Number.NEGATIVE_INFINITY;
  /** The open streams, and whether each has started. */
  readonly #streams = new Map<FrameStream, boolean>();
  readonly #unsent = new FieldWriter();
  #isUnsentReplayed = false;
  #hasEmptyFlush = false;
  /** The revision up to which all records have been added. */
  #revision = 0;
  #backlog: Batch[] = [];
  #backlogBytes = 0;
  /** The backlog has all records after this revision. */
  #completeAfter = 0;
  /** The shard that the backlog belongs to, and the store's `snapshotLoads` when it began. */
  #shard = -1;
  #snapshotLoads = -1;

  /** `listen` starts the calls of `add`, and returns a function that stops them. */
  constructor(parts: ShardParts, name: FeedName, listen: () => () => void) {
    this.#parts = parts;
    this.#listen = listen;
    parts.network.onTunnel(name, (stream) => this.#accept(stream));
    parts.requests.onAction(`record-${name}`, () => {
      this.keepRecording();
      return {};
    });
  }

  /** Records the feed for the next `limits.feedBacklogMs`. */
  keepRecording(): void {
    const { clock, replica } = this.#parts.server;
    this.#keptUntilMs = clock.monotonicMs() + limits.feedBacklogMs;
    if (this.#stop !== undefined) return;
    this.#reset(replica.store.revision);
    this.#stop = this.#listen();
  }

  add(record: FeedRecord): void {
    const { clock, replica } = this.#parts.server;
    const { isRepeated } = replica.store.events;
    if (this.#isInterrupted) this.#reset(record.revision - 1);
    const endsBatch = this.#unsent.length >= batchBytesMax || isRepeated !== this.#isUnsentReplayed;
    if (endsBatch && record.revision !== this.#revision) this.#flush();
    if (this.#unsent.length === 0) clock.nextTurn(() => this.#flush());
    this.#revision = record.revision;
    this.#isUnsentReplayed = isRepeated;
    writeRecord(this.#unsent, record);
  }

  /** Tells the readers of a flush that found no keys, at most once per event loop iteration. */
  addEmptyFlush(): void {
    if (this.#hasEmptyFlush || this.#streams.size === 0) return;
    this.#hasEmptyFlush = true;
    this.#parts.server.clock.nextTurn(() => {
      this.#hasEmptyFlush = false;
      for (const [frames, hasStarted] of this.#streams) if (hasStarted) frames.send(feedFrames.emptyFlush);
    });
  }

  tick(): void {
    if (this.#stop === undefined) return;
    const { clock, replica } = this.#parts.server;
    this.#advance();
    this.#trim();
    if (!this.#isFit) this.#disconnect();
    if (this.#streams.size > 0 || !replica.availability.hasData) this.keepRecording();
    else if (clock.monotonicMs() > this.#keptUntilMs) this.close();
  }

  close(): void {
    this.#flush();
    this.#stop?.();
    this.#stop = undefined;
    this.#reset(0);
  }

  /** Whether this member receives the changes of its shard. */
  get #isFit(): boolean {
    const { own, server } = this.#parts;
    return (
      own.isCurrent && (own.leads || (own.leaderPeer !== undefined && server.replica.stall === undefined))
    );
  }

  /** Whether this member has founded a new shard, or a snapshot has skipped changes. */
  get #isInterrupted(): boolean {
    const { own, server } = this.#parts;
    return own.number !== this.#shard || server.replica.store.settings.snapshotLoads !== this.#snapshotLoads;
  }

  get #bufferBytesMax(): number {
    return this.#parts.server.settings.memoryBytes * limits.containerRelayShare;
  }

  #reset(revision: number): void {
    const { own, server } = this.#parts;
    this.#disconnect();
    this.#unsent.begin(0);
    [this.#backlog, this.#backlogBytes] = [[], 0];
    this.#completeAfter = this.#revision = revision;
    this.#shard = own.number;
    this.#snapshotLoads = server.replica.store.settings.snapshotLoads;
  }

  #disconnect(): void {
    for (const frames of this.#streams.keys()) frames.closed();
  }

  #accept(stream: Stream): FrameStream {
    this.keepRecording();
    const frames: FrameStream = new FrameStream(stream, this.#parts.server.clock, {
      received: (_type, payload) => void this.#start(frames, parseJson(payload.toString(), isRequest)),
      closed: () => this.#streams.delete(frames),
    });
    this.#streams.set(frames, false);
    return frames;
  }

  async #start(frames: FrameStream, request: FeedRequest | undefined): Promise<void> {
    const { own, server } = this.#parts;
    const receivedMs = server.clock.monotonicMs();
    const isServed = (): boolean => this.#isFit && request?.shard === own.number;
    if (!isServed() || (await catchUp(server.replica)) !== "" || !isServed()) return frames.closed();
    this.#advance();
    if (!this.#streams.has(frames)) return;
    const { after, ageMs, isNewShard } = request!;
    // A shard that has lost its data restarts its revisions, so a reader's position may be in the future.
    const isComplete = after === undefined || (after >= this.#completeAfter && after <= this.#revision);
    const isWanted = ({ revision, atMs, isReplayed }: Batch): boolean =>
      after === undefined ? atMs >= receivedMs - ageMs && (isNewShard || !isReplayed) : revision > after;
    this.#streams.set(frames, true);
    frames.add(feedFrames.start, Buffer.of(Number(isComplete)));
    for (const { revision, atMs, records } of this.#backlog.filter(isWanted))
      frames.add(feedFrames.records, headerOf(revision, server.clock.monotonicMs() - atMs), records);
    frames.send(feedFrames.records, headerOf(this.#revision, 0));
  }

  /** Sends the pending records, and tells the readers of later revisions that have none. */
  #advance(): void {
    const { store, availability } = this.#parts.server.replica;
    if (!availability.hasData) return;
    if (this.#isInterrupted) this.#reset(store.revision);
    this.#flush();
    if (store.revision <= this.#revision) return;
    this.#revision = store.revision;
    this.#send();
  }

  #flush(): void {
    if (this.#unsent.length === 0) return;
    const records = this.#unsent.parts()[0]!;
    const atMs = this.#parts.server.clock.monotonicMs();
    this.#unsent.begin(0);
    this.#backlog.push({ records, revision: this.#revision, atMs, isReplayed: this.#isUnsentReplayed });
    this.#backlogBytes += records.length + batchOverheadBytes;
    if (records.length >= batchBytesMax) this.#trim();
    this.#send(records);
  }

  #send(...records: readonly Buffer[]): void {
    for (const [frames, hasStarted] of this.#streams) {
      if (!hasStarted) continue;
      frames.add(feedFrames.records, headerOf(this.#revision, 0), ...records);
      frames.flush(this.#bufferBytesMax);
    }
  }

  #trim(): void {
    const oldestMs = this.#parts.server.clock.monotonicMs() - limits.feedBacklogMs;
    const bytesMax = Math.min(limits.feedBacklogBytesMax, this.#bufferBytesMax / 4);
    let dropped = 0;
    for (const { records, revision, atMs } of this.#backlog) {
      if (atMs >= oldestMs && this.#backlogBytes <= bytesMax) break;
      this.#backlogBytes -= records.length + batchOverheadBytes;
      this.#completeAfter = revision;
      dropped++;
    }
    this.#backlog.splice(0, dropped);
  }
}

function headerOf(revision: number, ageMs: number): Buffer {
  header.begin(0);
  header.u48(revision);
  header.u32(Math.floor(ageMs));
  return header.parts()[0]!;
}

const header = new FieldWriter();

function isRequest(value: unknown): value is FeedRequest {
  return typeof Object(value).ageMs === "number";
}
