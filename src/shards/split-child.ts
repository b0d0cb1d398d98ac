import type { ShardParts } from "./parts.ts";

/**
 * The new shard's side of a split. Once it has committed an entry, a majority of its members has the data on
 * disk. Its leader then asks the parent to release the slots, and adopts them.
 */
export class SplitChild {
  readonly #parts: ShardParts;
  readonly #onCanceled: (reason: string) => void;
  #isAsking = false;

  /** `onCanceled` is called if the parent has kept the slots, so that this shard will never serve. */
  constructor(parts: ShardParts, onCanceled: (reason: string) => void) {
    this.#parts = parts;
    this.#onCanceled = onCanceled;
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { parent, ticket } = own.state.ownership;
    if (parent === undefined || !own.leads || this.#isAsking) return;
    this.#isAsking = true;
    this.#adopt(parent, ticket)
      .catch((error: Error) => server.parts.logger.debug(`split ${ticket}: ${error.message}`))
      .finally(() => {
        this.#isAsking = false;
      });
  }

  async #adopt(parent: number, ticket: number): Promise<void> {
    const { own, directory, server } = this.#parts;
    // A member's first write opens its session. SWEEP does nothing yet, and takes that delay out of ADOPT.
    const [{ isReleased }] = await Promise.all([
      directory.ask(parent, "release", { ticket }),
      own.change("SWEEP"),
    ]);
    // After a restart, ADOPT may have been in the log already. It is applied by now, since SWEEP followed it.
    if (own.state.ownership.parent === undefined) return;
    if (isReleased === false)
      this.#onCanceled(`shard ${parent} has canceled split ${ticket}, for which this node was started`);
    if (isReleased !== true) return;
    await own.change("ADOPT", ticket);
    const { shard, first, last } = own.state.ownership;
    server.parts.logger.info(
      `shard ${shard} has taken over the slots ${first} to ${last} from shard ${parent}`,
    );
  }
}
