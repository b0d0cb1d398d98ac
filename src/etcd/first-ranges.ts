import type { ChangeReader } from "../engine/state/history/change-reader.ts";
import type { Watch, Watches } from "../watches/contract.ts";
import type { Method } from "./calls/call.ts";
import { errorOf } from "./calls/status.ts";

/**
 * Holds ranges back until this member has a history. Clients read a range, and then watch from the revision that its answer names:
 * if the history began behind that revision, the watch would end as compacted.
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

  /** The method, or one that waits for the history first. */
  behindHistory(method: Method): Method {
    if (this.#held.length === 0 && this.#changes.firstKnown(database) !== 0) return method;
    return {
      ...method,
      answer: (call, bytes, from, to) => {
        const request = Buffer.from(bytes.subarray(from, to));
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

  /** A watch begins when the history is there. It ends if there is no leader: then the data that is here has to do. */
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

/** The database that etcd's clients see. */
const database = 0;
