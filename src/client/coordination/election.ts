import type { Value } from "../api/commands.ts";
import { awaitHistoryUnlessEnded } from "./history.ts";
import type { Coordinator } from "./keys.ts";
import { type QueueOptions, readQueue, type Turn, takeTurn } from "./queue.ts";
import { KeyWatch } from "./watch.ts";

/** A leader election among application processes. See `KvClient.election`. */
export class Election {
  readonly #client: Coordinator;
  readonly #name: string;

  constructor(client: Coordinator, name: string) {
    this.#client = client;
    this.#name = name;
  }

  /**
   * Waits until this process is the leader. `value` identifies it, for example by its address. With `wait`,
   * resolves with null on timeout.
   */
  campaign(value: Value, options?: QueueOptions & { readonly wait?: undefined }): Promise<Turn>;
  campaign(value: Value, options: QueueOptions): Promise<Turn | null>;
  campaign(value: Value, options: QueueOptions = {}): Promise<Turn | null> {
    return takeTurn(this.#client, this.#name, value, options);
  }

  /** Resolves with the current leader's value, or null if there is no leader. */
  async leader(): Promise<string | null> {
    const { entries } = await readQueue(this.#client, `${this.#name}/`);
    return entries[0]?.value ?? null;
  }

  /** Yields the current leader's value and then that of each new leader, or null while there is none. */
  async *leaders(signal?: AbortSignal): AsyncGenerator<string | null, void, undefined> {
    const prefix = `${this.#name}/`;
    if (!(await awaitHistoryUnlessEnded(this.#client, prefix, signal))) return;
    const begin = await readQueue(this.#client, prefix);
    let reported = begin.entries[0]?.value ?? null;
    yield reported;
    for await (const _ of new KeyWatch(this.#client, prefix, { initial: true, signal }, begin)) {
      const leader = await this.leader();
      if (leader !== reported) yield leader;
      reported = leader;
    }
  }
}
