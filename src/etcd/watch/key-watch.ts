import type { ChangeBatch, KeyRange, Watch, WatchEnd, Watcher, Watches } from "../../watches/contract.ts";
import type { Message } from "../messages/schema.ts";
import type { Wishes } from "./events.ts";
import type { WatchStream } from "./watch-stream.ts";

/** A watch of a client. */
export class KeyWatch implements Watcher {
  readonly id: bigint;
  readonly wishes: Wishes;
  /** The client knows that the watch is there. */
  hasBegun = false;
  /** Answers to later requests, which wait until the client knows. */
  readonly answersBehind: (() => void)[] = [];
  readonly #stream: WatchStream;
  readonly #wantsProgress: boolean;
  #watch: Watch | undefined;
  /** The client has not taken everything yet. */
  #isBehind = false;
  /** Whether there were changes since `isQuiet` was asked. */
  #wasBusy = true;

  constructor(id: bigint, request: Message<"WatchCreateRequest">, stream: WatchStream) {
    this.id = id;
    this.#stream = stream;
    this.#wantsProgress = request.progress_notify;
    this.wishes = {
      wantsPuts: !request.filters.includes(noPut),
      wantsDeletes: !request.filters.includes(noDelete),
      wantsPrevious: request.prev_kv,
      takesParts: request.fragment,
    };
  }

  begin(watches: Watches, range: KeyRange, fromRevision: number): void {
    this.#watch = watches.watch(range, fromRevision, this);
  }

  begun(revision: number): void {
    this.hasBegun = true;
    this.#stream.tell(revision, { watch_id: this.id, created: true });
    for (const answer of this.answersBehind.splice(0)) answer();
  }

  get upTo(): number {
    return this.#isBehind ? 0 : (this.#watch?.upTo ?? 0);
  }

  changed(batch: ChangeBatch): boolean {
    this.#wasBusy = true;
    this.#isBehind = !this.#stream.send(batch, this);
    return !this.#isBehind;
  }

  postpones(): boolean {
    this.#isBehind = this.#stream.postpones(this);
    return this.#isBehind;
  }

  ended(end: WatchEnd): void {
    this.#watch = undefined;
    this.#stream.watchEnded(this, end);
  }

  resume(): void {
    if (!this.#isBehind) return;
    this.#isBehind = false;
    this.#watch?.resume();
  }

  close(): void {
    this.#stream.forget(this);
    this.#watch?.close();
    this.#watch = undefined;
  }

  /** Whether the client wants to hear of progress, and has heard nothing since this was last asked. */
  isQuiet(): boolean {
    const isQuiet = this.#wantsProgress && !this.#wasBusy && this.#watch !== undefined && !this.#isBehind;
    this.#wasBusy = false;
    return isQuiet;
  }
}

/** Filters of a watch. */
const noPut = 0;
const noDelete = 1;
const zero: Buffer = Buffer.from([0]);

/** The keys that a request names; undefined if there can be none. No end means the one key, and a zero all keys from it on. */
export function rangeOf(request: { readonly key: Buffer; readonly range_end: Buffer }): KeyRange | undefined {
  const from = request.key.length === 0 ? zero : request.key;
  const end = request.range_end;
  const to = end.length === 0 ? Buffer.concat([from, zero]) : end.equals(zero) ? undefined : end;
  return to !== undefined && from.compare(to) >= 0 ? undefined : { db: 0, from, to };
}
