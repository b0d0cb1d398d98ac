import type { ClusterEvent, Layout, Overview, Sample } from "../../src/http/api.ts";
import { ask, type Failure } from "./ask.ts";
import { linkTo } from "./links.ts";
import { login } from "./login.ts";

const timeoutMs = 2_500;
/** A member's last response is treated as stale after this many milliseconds. */
const staleMs = 3_500;
/** After a member rejects a password, polling pauses for this many milliseconds or until the next login. */
const refusedMs = 30_000;
const keptMs = 900_000;

/** Polls one address. The member at that address is identified by the ID in its responses. */
export class Source {
  readonly base: string;
  /** The member's last overview. Undefined if the user may not see it. */
  overview: Overview | undefined;
  /** The last overview, or the part of it that a user without permission for INFO gets. */
  layout: Layout | undefined;
  /** Why the last poll has returned no overview. */
  failure: Failure | undefined;
  samples: readonly Sample[] = [];
  readonly events = new Map<string, ClusterEvent>();
  #respondedMs = Number.NEGATIVE_INFINITY;
  #lastEvent = 0;
  #refused = { logins: 0, untilMs: 0 };
  #isPolling = false;

  constructor(base: string) {
    this.base = base;
  }

  /** Whether the member has responded to the last poll, if only with a denial, and has done so recently. */
  get isResponding(): boolean {
    return this.failure?.isTemporary !== true && performance.now() - this.#respondedMs < staleMs;
  }

  async poll(): Promise<void> {
    const { logins, credentials } = login;
    if (this.#isPolling || (logins === this.#refused.logins && performance.now() < this.#refused.untilMs))
      return;
    this.#isPolling = true;
    try {
      const path = `overview?since=${this.samples.at(-1)?.atMs ?? 0}&event=${this.#lastEvent}`;
      this.#take(await ask<Overview>(this.base, path, { signal: AbortSignal.timeout(timeoutMs) }));
      this.failure = undefined;
    } catch (error) {
      this.failure = error as Failure;
      if (this.failure.needsLogin) [this.overview, this.layout] = [undefined, this.failure.refusal?.layout];
      if (this.failure.status === 401 && credentials !== "")
        this.#refused = { logins, untilMs: performance.now() + refusedMs };
    }
    if (this.failure === undefined || this.failure.needsLogin) this.#respondedMs = performance.now();
    if (this.layout !== undefined) linkTo(this.base).id = this.layout.id;
    this.#isPolling = false;
  }

  #take(overview: Overview): void {
    const before = this.overview;
    // If a different member now responds at this address, or the same one has restarted, event numbers start
    // over. Reset the cursor so that the next poll fetches all events.
    const isAnother = before !== undefined && before.id !== overview.id;
    const isRestarted = before !== undefined && before.startedMs !== overview.startedMs;
    if (isAnother) {
      this.samples = [];
      this.events.clear();
    }
    this.overview = overview;
    this.layout = overview;
    this.#lastEvent = isAnother || isRestarted ? 0 : overview.lastEvent;
    const fresh = [...this.samples, ...overview.samples];
    this.samples = fresh.filter(({ atMs }) => atMs > overview.nowMs - keptMs);
    for (const happening of overview.events) this.events.set(happening.key, happening);
  }
}
