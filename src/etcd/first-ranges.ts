import type { Store } from "../replica/contract.ts";
import type { Watch, Watches } from "../watches/contract.ts";
import type { Method } from "./calls/call.ts";
import { errorOf } from "./calls/status.ts";

/**
 * Delays Range requests until this member has started recording the history of key changes. Clients read a
 * range and then watch from the revision in the response. If the history started after that revision, the
 * watch would fail as compacted.
 */
export class FirstRanges {
  readonly #store: Store;
  readonly #watches: Watches;
  readonly #held: (() => void)[] = [];
  #beginning: Watch | undefined;

  constructor(store: Store, watches: Watches) {
    this.#store = store;
    this.#watches = watches;
  }

  /** Returns `method` unchanged if the history is available, otherwise a wrapper that waits for it first. */
  afterHistoryStarts(method: Method): Method {
    const { history, etcdDatabase } = this.#store;
    if (this.#held.length === 0 && history.firstKnown(etcdDatabase) !== 0) return method;
    return {
      ...method,
      answer: (call, bytes, from, to) => {
        const request = Buffer.from(bytes.subarray(from, to));
        if (request.equals(healthCheck)) return method.answer!(call, bytes, from, to);
        call.client.memory.add(request.length);
        this.#held.push(() => {
          call.client.memory.subtract(request.length);
          if (call.isOver) return;
          try {
            method.answer!(call, request, 0, request.length);
          } catch (error) {
            call.refused(errorOf(error));
          }
        });
        this.#beginning ??= this.#await();
      },
    };
  }

  /**
   * Opens an internal watch, which starts once the history is available. If it ends instead because there is
   * no leader, the delayed requests are served from the local data.
   */
  #await(): Watch {
    const range = { db: this.#store.etcdDatabase, from: Buffer.alloc(1), to: Buffer.alloc(2) };
    return this.#watches.watch(range, 0, {
      begun: () => this.#answerAll(),
      changed: () => true,
      ended: () => this.#answerAll(),
    });
  }

  #answerAll(): void {
    this.#beginning?.close();
    this.#beginning = undefined;
    for (const answer of this.#held.splice(0)) answer();
  }
}

/**
 * The request of `etcdctl endpoint health`: a RangeRequest for the key "health". It is not delayed, and does
 * not start the recording of history.
 */
const healthCheck: Buffer = Buffer.from("\x0a\x06health", "latin1");
