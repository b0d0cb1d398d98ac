import type { ChangeReader } from "../engine/state/history/change-reader.ts";
import type { Watch, Watches } from "../watches/contract.ts";
import type { Method } from "./calls/call.ts";
import { errorOf } from "./calls/status.ts";

/**
 * Delays Range requests until this member has started recording the history of key changes. Clients read a
 * range and then watch from the revision in the response. If the history started after that revision, the
 * watch would fail as compacted.
 */
export class FirstRanges {
  readonly #changes: ChangeReader;
  readonly #watches: Watches;
  readonly #held: (() => void)[] = [];
  #beginning: Watch | undefined;

  constructor(changes: ChangeReader, watches: Watches) {
    this.#changes = changes;
    this.#watches = watches;
  }

  /** Returns `method` unchanged if the history is available, otherwise a wrapper that waits for it first. */
  afterHistoryStarts(method: Method): Method {
    if (this.#held.length === 0 && this.#changes.firstKnown(database) !== 0) return method;
    return {
      ...method,
      answer: (call, bytes, from, to) => {
        const request = Buffer.from(bytes.subarray(from, to));
        if (request.equals(healthCheck)) return method.answer!(call, bytes, from, to);
        this.#held.push(() => {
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
    const range = { db: database, from: Buffer.alloc(1), to: Buffer.alloc(2) };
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

/** The database that is exposed to etcd clients. */
const database = 0;
/** The request of `etcdctl endpoint health`: a RangeRequest for the key "health". It starts no history. */
const healthCheck: Buffer = Buffer.from("\x0a\x06health", "latin1");
