import type { ShardParts } from "./parts.ts";

/**
 * The new shard's side of a split. Once it has committed an entry, a majority of its members has the data on
 * disk. Its leader then asks the parent to release the slots, and adopts them.
 */
export class SplitChild {
  readonly #parts: ShardParts;
  readonly #onCanceled: (reason: string) => void;
  #isAsking = false;
  #hasWritten = false;

  /** `onCanceled` is called if the parent has kept the slots, so that this shard will never serve. */
  constructor(parts: ShardParts, onCanceled: (reason: string) => void) {
    this.#parts = parts;
    this.#onCanceled = onCanceled;
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { parent, ticket } = own.state.ownership;
    if (parent === undefined) return;
    // SWEEP does nothing yet, but opens this member's session before ADOPT and the clients' writes need it.
    if (!this.#hasWritten) own.change("SWEEP").catch(() => {});
    this.#hasWritten = true;
    if (!own.leads || this.#isAsking) return;
    this.#isAsking = true;
    this.#adopt(parent, ticket)
      .catch((error: Error) => server.parts.logger.debug(`split ${ticket}: ${error.message}`))
      .finally(() => {
        this.#isAsking = false;
      });
  }

  async #adopt(parent: number, ticket: number): Promise<void> {
    const { own, directory, server } = this.#parts;
    const { isReleased } = await directory.ask(parent, "release", { ticket });
    if (isReleased === false) {
      // After a restart, ADOPT may be in the log already. It has been applied once a later write is.
      await own.change("SWEEP");
      if (own.state.phase === "awaitingRelease")
        this.#onCanceled(`shard ${parent} has canceled split ${ticket}, for which this node was started`);
    }
    if (isReleased !== true) return;
    await own.change("ADOPT", ticket);
    const { shard, first, last } = own.state.ownership;
    server.parts.logger.info(
      `shard ${shard} has taken over the slots ${first} to ${last} from shard ${parent}`,
    );
  }
}
