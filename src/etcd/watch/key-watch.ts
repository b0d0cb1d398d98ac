import type {
  ChangeBatch,
  KeyRange,
  PartEncoder,
  Watch,
  WatchEnd,
  Watcher,
  Watches,
} from "../../watches/contract.ts";
import type { Message } from "../messages/schema.ts";
import { type EventOptions, partEncoderOf } from "./events.ts";
import type { WatchStream } from "./watch-stream.ts";

/** One etcd watch within a Watch stream. */
export class KeyWatch implements Watcher {
  readonly id: bigint;
  readonly eventOptions: EventOptions;
  readonly encodePart: PartEncoder;
  readonly #startRevision: number;
  /** Whether the "created" response has been sent to the client. */
  hasBegun = false;
  /** Responses to later requests, which are deferred until the "created" response has been sent. */
  readonly deferredResponses: (() => void)[] = [];
  readonly #stream: WatchStream;
  readonly #releaseMemory: () => void;
  readonly #wantsProgress: boolean;
  #watch: Watch | undefined;
  /** Whether the watch is paused because the client has not read all its events. */
  #isPaused = false;
  /** Whether there have been changes since the last call to `isQuiet`. */
  #wasBusy = true;

  constructor(
    id: bigint,
    request: Message<"WatchCreateRequest">,
    stream: WatchStream,
    releaseMemory: () => void,
  ) {
    this.id = id;
    this.#startRevision = Number(request.start_revision);
    this.#stream = stream;
    this.#releaseMemory = releaseMemory;
    this.#wantsProgress = request.progress_notify;
    this.eventOptions = {
      wantsPuts: !request.filters.includes(noPut),
      wantsDeletes: !request.filters.includes(noDelete),
      wantsPrevious: request.prev_kv,
      allowsFragments: request.fragment,
      isJson: stream.usesGateway,
    };
    this.encodePart = partEncoderOf(this.eventOptions);
  }

  begin(watches: Watches, range: KeyRange, fromRevision: number): void {
    this.#watch = watches.watch(range, fromRevision, this);
  }

  begun(revision: number): void {
    this.hasBegun = true;
    this.#stream.sendResponse(revision, { watch_id: this.id, created: true });
    for (const answer of this.deferredResponses.splice(0)) answer();
  }

  get ignoresPrevious(): boolean {
    return !this.eventOptions.wantsPrevious;
  }

  get upTo(): number {
    return this.#isPaused ? 0 : (this.#watch?.upTo ?? 0);
  }

  /**
   * Whether the watch's start revision is greater than `revision + 1`. It must then get no progress
   * notification, because its client would resume from the notified revision and receive events from before
   * the start revision.
   */
  isInFuture(revision: number): boolean {
    return this.#startRevision > revision + 1;
  }

  changed(batch: ChangeBatch): boolean {
    this.#wasBusy = true;
    this.#isPaused = !this.#stream.send(batch, this);
    return !this.#isPaused;
  }

  postpones(): boolean {
    this.#isPaused = this.#stream.postpones(this);
    return this.#isPaused;
  }

  ended(end: WatchEnd): void {
    this.#watch = undefined;
    this.close();
    this.#stream.watchEnded(this, end);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#watch?.resume();
  }

  close(): void {
    this.#releaseMemory();
    this.#stream.forget(this);
    this.#watch?.close();
    this.#watch = undefined;
  }

  /**
   * Returns whether a progress notification is due: the client requested them, and there have been no events
   * since the previous call.
   */
  isQuiet(): boolean {
    const isQuiet = this.#wantsProgress && !this.#wasBusy && this.#watch !== undefined && !this.#isPaused;
    this.#wasBusy = false;
    return isQuiet;
  }
}

/** The values of etcd's watch FilterType enum. */
const noPut = 0;
const noDelete = 1;
const zero: Buffer = Buffer.from([0]);

/**
 * Returns the key range of a request, or undefined if it is empty. An empty range_end means the single key,
 * and a zero byte means all keys from `key` onward.
 */
export function rangeOf(request: { readonly key: Buffer; readonly range_end: Buffer }): KeyRange | undefined {
  const from = request.key.length === 0 ? zero : request.key;
  const end = request.range_end;
  const to = end.length === 0 ? Buffer.concat([from, zero]) : end.equals(zero) ? undefined : end;
  return to !== undefined && from.compare(to) >= 0 ? undefined : { db: 0, from, to };
}
