import type { Watched } from "../../engine/executor/transaction.ts";
import type { Random } from "../../platform/random.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { LinkReceiver } from "../../server/connection/routing.ts";
import { Watches } from "../../server/connection/watches.ts";
import type { ClientContext } from "../../server/context.ts";

type ReceiverWatches = LinkReceiver["watches"];

/**
 * WATCH at the receiving end of a link. The sender keeps the revisions, so that they outlast the link and a split.
 * A missing key has no revision that would show its creation and deletion, so this end watches it, and replies with
 * a negative token instead. No key has that revision, so EXEC aborts unless the token returns on this link.
 */
export class LinkWatches implements ReceiverWatches {
  /** Whether the sender has declared that it reserves the link after a token, and sends LINK UNWATCH. */
  isEnabled = false;
  readonly #random: Random;
  readonly #watched = new Watches();
  /** Undefined while no key is watched. */
  #token: number | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  get heldBytes(): number {
    return this.#watched.heldBytes;
  }

  watch({ state: { db }, out, server }: ClientContext, args: Arguments): void {
    const revisionAt = (i: number): number => server.replica.store.revisionOf(db, args.copyOf(i));
    const revisions = Array.from({ length: args.count - 1 }, (_, i) => revisionAt(i + 1));
    if (this.isEnabled && revisions.includes(0)) {
      const { ownLimits, missingKeys } = server;
      const refusal = this.#watched.add(db, args, revisionAt, ownLimits.watchedKeysMax, missingKeys);
      if (refusal !== "") {
        out.error(refusal);
        return;
      }
      this.#token ??= -1 - (this.#random.uint32() * 2 ** 16 + (this.#random.uint32() >>> 16));
    }
    out.array(revisions.length);
    for (const revision of revisions) out.integer(revision || (this.#token ?? 0));
  }

  /** Returns the watch that the arguments of LINK WATCHED stand for. */
  resolve(given: Watched): Watched {
    return (given.revision === this.#token && this.#watched.get(given.db, given.key)) || given;
  }

  clear(): void {
    this.#watched.clear();
    this.#token = undefined;
  }
}
