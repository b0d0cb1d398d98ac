import type {
  ClusterEvent,
  ClusterInfo,
  MemberDetails,
  Overview,
  Sample,
  Sharding,
} from "../../src/http/api.ts";
import { Signal } from "../parts/signal.ts";
import { ask, Failure } from "./ask.ts";
import { login } from "./login.ts";

/** What the dashboard knows about one member. */
export interface MemberState {
  readonly id: string;
  /** The base URL of the member's HTTP API. Undefined if it has no HTTP port or the address is unknown. */
  readonly base: string | undefined;
  /** The member's latest overview. Undefined while it is not responding. */
  readonly overview: Overview | undefined;
  /** The member's state as reported by the leader, or by another member if the leader is unreachable. */
  readonly info: MemberDetails | undefined;
  readonly samples: readonly Sample[];
}

const pollIntervalMs = 1_000;
const timeoutMs = 2_500;
/** A member's last response is treated as stale after this many milliseconds. */
const staleMs = 3_500;
/**
 * After a member rejects the credentials, polling pauses for this many milliseconds or until the credentials
 * change.
 */
const refusedMs = 30_000;
const keptMs = 900_000;

/** Polls one address. The member at that address is identified by the ID in its responses. */
class Source {
  readonly base: string;
  overview: Overview | undefined;
  respondedAt = 0;
  failure: Failure | undefined;
  samples: readonly Sample[] = [];
  events = new Map<string, ClusterEvent>();
  #lastEvent = 0;
  #refused = { credentials: "", untilMs: 0 };
  #isPolling = false;

  constructor(base: string) {
    this.base = base;
  }

  get isFresh(): boolean {
    return this.overview !== undefined && performance.now() - this.respondedAt < staleMs;
  }

  async ask(): Promise<void> {
    const { credentials } = login;
    const isRefused = credentials === this.#refused.credentials && performance.now() < this.#refused.untilMs;
    if (this.#isPolling || isRefused) return;
    this.#isPolling = true;
    this.#refused.untilMs = 0;
    try {
      const since = this.samples.at(-1)?.atMs ?? 0;
      const path = `overview?since=${since}&event=${this.#lastEvent}`;
      const response = await ask(this.base, path, { signal: AbortSignal.timeout(timeoutMs) });
      this.#take((await response.json()) as Overview);
      this.failure = undefined;
    } catch (error) {
      this.failure = error instanceof Failure ? error : new Failure("the response was interrupted");
      if (this.failure.needsLogin) this.overview = undefined;
      if (this.failure.status === 401)
        this.#refused = { credentials, untilMs: performance.now() + refusedMs };
    }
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
    this.respondedAt = performance.now();
    this.#lastEvent = isAnother || isRestarted ? 0 : overview.lastEvent;
    const fresh = [...this.samples, ...overview.samples];
    this.samples = fresh.filter(({ atMs }) => atMs > overview.nowMs - keptMs);
    for (const happening of overview.events) this.events.set(happening.key, happening);
  }
}

/**
 * The cluster state, merged from all members that this browser can reach. The dashboard keeps working while
 * any member responds.
 */
class Cluster extends Signal {
  readonly #sources = new Map<string, Source>([["", new Source("")]]);
  #isPolling = false;

  start(): void {
    login.listen(() => void this.#pollAll());
    setInterval(() => void this.#pollAll(), pollIntervalMs);
    void this.#pollAll();
  }

  /** The most authoritative overview: the one with the highest term, preferring the leader's. */
  get bestOverview(): Overview | undefined {
    const overviews = this.#fresh.map(({ overview }) => overview!);
    const rank = ({ role, cluster }: Overview): number => cluster.term * 2 + (role === "leader" ? 1 : 0);
    return overviews.sort((a, b) => rank(b) - rank(a))[0];
  }

  get info(): ClusterInfo | undefined {
    return this.bestOverview?.cluster;
  }

  /** The shards of the cluster. `info` and `members` describe only the one that served the dashboard. */
  get sharding(): Sharding | undefined {
    return this.bestOverview?.sharding;
  }

  get isSharded(): boolean {
    return (this.sharding?.shards.length ?? 1) > 1;
  }

  /** The first database that supports leases, locks and watches. Database 0 does not once it is split. */
  get unsplitDatabase(): number {
    return this.isSharded ? 1 : 0;
  }

  /** The error to display when no member has provided an overview. */
  get failure(): Failure | undefined {
    if (this.bestOverview !== undefined) return undefined;
    const failures = [...this.#sources.values()].map(({ failure }) => failure);
    return failures.find((one) => one?.needsLogin) ?? failures.find((one) => one !== undefined);
  }

  get members(): readonly MemberState[] {
    const info = this.info?.members ?? [];
    const self = this.bestOverview;
    const ids = info.length > 0 ? info.map(({ id }) => id) : self === undefined ? [] : [self.id];
    return ids.map((id) => {
      const about = info.find((one) => one.id === id);
      const answering = this.#fresh.find(({ overview }) => overview!.id === id);
      const last = answering ?? [...this.#sources.values()].find(({ overview }) => overview?.id === id);
      return {
        ...{ id, info: about, overview: answering?.overview, samples: last?.samples ?? [] },
        base: answering?.base ?? (about?.http && baseOf(about.http)),
      };
    });
  }

  /** Whether the last request to the member at this base URL failed. */
  hasFailed(base: string): boolean {
    return this.#sources.get(base)?.failure !== undefined;
  }

  /** The events reported by all members, newest first and deduplicated by key. */
  get events(): readonly ClusterEvent[] {
    const found = new Map<string, ClusterEvent>();
    for (const { events } of this.#sources.values())
      for (const [key, one] of events) {
        const other = found.get(key);
        // Prefer the longer text, because it includes the cause of the event.
        if (other === undefined || one.text.length > other.text.length) found.set(key, one);
      }
    return [...found.values()].sort((a, b) => b.atMs - a.atMs || b.number - a.number);
  }

  /**
   * The base URL for key commands: the leader's if this browser can reach it, otherwise that of any
   * responding member.
   */
  get base(): string {
    const leader = this.members.find(
      ({ id, overview }) => id === this.info?.leader && overview !== undefined,
    );
    return leader?.base ?? this.#fresh[0]?.base ?? "";
  }

  /**
   * The members that this browser can query, for data that each member has on its own. Without the INFO
   * permission, only the member that served the dashboard is known.
   */
  get reachable(): readonly { readonly id: string; readonly base: string }[] {
    const answering = this.members.filter(({ overview }) => overview !== undefined);
    if (answering.length === 0) return [{ id: "this node", base: "" }];
    return answering.map(({ id, base = "" }) => ({ id, base }));
  }

  get #fresh(): readonly Source[] {
    return [...this.#sources.values()].filter(({ isFresh }) => isFresh);
  }

  async #pollAll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const sources = [...this.#sources.values()];
    const answers = sources.map((source) => source.ask().then(() => this.changed()));
    // Wait at most one polling interval, so that an unresponsive member does not delay the others.
    await Promise.race([Promise.all(answers), new Promise((resolve) => setTimeout(resolve, pollIntervalMs))]);
    this.#discoverMembers();
    this.#isPolling = false;
    this.changed();
  }

  /** Starts polling any other members that advertise an HTTP address. */
  #discoverMembers(): void {
    const own = this.#sources.get("")!.overview?.id;
    for (const { id, http } of this.info?.members ?? []) {
      if (http === undefined || id === own) continue;
      const base = baseOf(http);
      if (!this.#sources.has(base)) this.#sources.set(base, new Source(base));
    }
  }
}

/** Returns the URL of the dashboard at a HOST:PORT. */
export function baseOf(address: string): string {
  return `${location.protocol}//${address}/`;
}

export const cluster = new Cluster();
