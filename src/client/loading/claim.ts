import { limits } from "../../base/limits.ts";
import type { Key, SetConditions } from "../api/commands.ts";
import * as commands from "../api/commands.ts";
import { siblingKey } from "../api/sibling-key.ts";
import type { Coordinator } from "../coordination/keys.ts";

/**
 * Tells other clients that the value of a key is being loaded. It is a plain key in the same slot, because a lock
 * would not work in a sharded database, and its waiters would enable the history.
 *
 * A claim is "GENERATION HOLDER". A client that takes over an overdue claim keeps the generation, and any loader of
 * the current generation may store its value. Otherwise loaders that block their event loop would keep displacing each
 * other. A loader may also store its value if there is no claim, because a full cache often evicts claims first.
 */
export class LoadClaim {
  readonly key: Key;
  readonly #client: Coordinator;
  readonly #holder: string = process.getBuiltinModule("node:crypto").randomUUID();
  #generation: string = this.#holder;

  constructor(client: Coordinator, valueKey: Key) {
    this.#client = client;
    this.key = siblingKey(valueKey, "kvorum-load");
  }

  /** Takes the claim if it is free or overdue, and resolves with whether it has. `current` is its last known text. */
  async take(current: string | undefined): Promise<boolean> {
    this.#generation = current?.split(" ")[0] ?? this.#holder;
    if (current === undefined) return this.#write({ ifAbsent: true });
    const ttl = await this.#client.run(commands.ttl(this.key), { consistency: "linearizable" });
    return ttl !== null && ttl <= limits.loadClaimOverdueMs && this.#write({ ifValue: current });
  }

  /** Whether the claim with this text has another generation than the one that `take` has last seen or created. */
  isSupersededBy(text: string | undefined): boolean {
    return text !== undefined && !text.startsWith(`${this.#generation} `);
  }

  /** Renews the claim until `signal` aborts, unless it has another holder. Keeps the process alive, and never rejects. */
  async renew(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#client.pause(limits.loadClaimMs / 3, signal);
      if (signal.aborted) return;
      await this.#write({ ifValue: this.#text }).catch(() => {});
    }
  }

  /** Deletes the claim if it has this text. It never rejects, because the claim becomes overdue anyway. */
  async release(text: string = this.#text): Promise<void> {
    const command = commands.remove(this.key, { ifValue: text });
    await this.#client.run(command, { timeout: limits.loadClaimMs }).catch(() => {});
  }

  get #text(): string {
    return `${this.#generation} ${this.#holder}`;
  }

  async #write(condition: SetConditions): Promise<boolean> {
    const ttl = limits.loadClaimMs + limits.loadClaimOverdueMs;
    return (
      (await this.#client.run(commands.set(this.key, this.#text, { ...condition, ttl }), undefined)) === true
    );
  }
}
