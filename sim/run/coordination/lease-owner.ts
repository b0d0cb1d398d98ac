import { grantLease } from "../../../src/client/coordination/key-lease.ts";
import type { LeaseChecker } from "../../checkers/coordination/leases.ts";
import { Program, type ProgramParts } from "../programs/program.ts";

/**
 * Owns leased keys, like a service that registers itself. It sometimes dies, and its keys must then expire.
 */
export class LeaseOwner extends Program {
  readonly #leases: LeaseChecker;
  #values = 0;

  constructor(parts: ProgramParts, leases: LeaseChecker) {
    super(parts);
    this.#leases = leases;
  }

  protected async work(): Promise<void> {
    const lease = await grantLease(this.client, { ttl: this.random.pick([500, 1_000, 5_000]) });
    const { signal } = lease;
    for (let left = 1 + this.random.below(4); left > 0; left--) {
      const value = `${this.name}.${++this.#values}`;
      await lease.set(this.#key(), value);
      this.#leases.owns(value, () => this.isAwake && !signal.aborted);
    }
    if (this.random.chance(0.3)) await this.#change();
    await this.pause(this.random.below(8_000));
    if (this.random.chance(0.5)) await lease.release();
    else {
      this.client.destroy("the program is killed");
      this.connect();
    }
  }

  /** Modifies a leased key as another client might. */
  async #change(): Promise<void> {
    const words = this.random.pick([
      ["RENAME", this.#key(), this.#key()],
      ["SET", this.#key(), "nobody's"],
      ["APPEND", this.#key(), "."],
      ["COPY", this.#key(), this.#key(), "REPLACE"],
    ]);
    await this.client.run({ kind: "write", words, convert: () => {} }, undefined);
  }

  /** Picks one of a few keys, so that owners take them over from each other. */
  #key(): string {
    return `owned/${this.random.below(5)}`;
  }
}
