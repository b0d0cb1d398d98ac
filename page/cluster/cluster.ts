import type { ClusterFacts, Happening, MemberFacts, Overview, Sample } from "../../src/http/api.ts";
import { Signal } from "../parts/signal.ts";
import { ask, Failure } from "./ask.ts";
import { login } from "./login.ts";

/** What the page knows of one member. */
export interface Known {
  readonly id: string;
  /** Where the member answers the page; undefined: it serves no page, or its address is not known. */
  readonly base: string | undefined;
  /** Its latest answer; undefined while it gives none. */
  readonly overview: Overview | undefined;
  /** How others know it. */
  readonly facts: MemberFacts | undefined;
  readonly samples: readonly Sample[];
}

const everyMs = 1_000;
const patienceMs = 2_500;
/** A member that has said nothing for so long is not shown as if it had. */
const staleMs = 3_500;
/** A member that wants another login is asked again when there is one, or after so long. */
const refusedMs = 30_000;
const keptMs = 900_000;

/** Asks one address again and again. Whoever answers there is known by the id that it gives. */
class Source {
  readonly base: string;
  overview: Overview | undefined;
  heardAt = 0;
  failure: Failure | undefined;
  samples: readonly Sample[] = [];
  happenings = new Map<string, Happening>();
  #lastEvent = 0;
  #refused = { credentials: "", untilMs: 0 };
  #isAsking = false;

  constructor(base: string) {
    this.base = base;
  }

  get isFresh(): boolean {
    return this.overview !== undefined && performance.now() - this.heardAt < staleMs;
  }

  async ask(): Promise<void> {
    const { credentials } = login;
    const isRefused = credentials === this.#refused.credentials && performance.now() < this.#refused.untilMs;
    if (this.#isAsking || isRefused) return;
    this.#isAsking = true;
    this.#refused.untilMs = 0;
    try {
      const since = this.samples.at(-1)?.atMs ?? 0;
      const path = `overview?since=${since}&event=${this.#lastEvent}`;
      const response = await ask(this.base, path, { signal: AbortSignal.timeout(patienceMs) });
      this.#take((await response.json()) as Overview);
      this.failure = undefined;
    } catch (error) {
      this.failure = error instanceof Failure ? error : new Failure("the answer broke off");
      if (this.failure.needsLogin) this.overview = undefined;
      if (this.failure.status === 401)
        this.#refused = { credentials, untilMs: performance.now() + refusedMs };
    }
    this.#isAsking = false;
  }

  #take(overview: Overview): void {
    const before = this.overview;
    // Another member answers here, or the same one after a restart: its numbers begin anew, and the next answer brings all.
    const isAnother = before !== undefined && before.id !== overview.id;
    const isRestarted = before !== undefined && before.startedMs !== overview.startedMs;
    if (isAnother) {
      this.samples = [];
      this.happenings.clear();
    }
    this.overview = overview;
    this.heardAt = performance.now();
    this.#lastEvent = isAnother || isRestarted ? 0 : overview.lastEvent;
    const fresh = [...this.samples, ...overview.samples];
    this.samples = fresh.filter(({ atMs }) => atMs > overview.nowMs - keptMs);
    for (const happening of overview.events) this.happenings.set(happening.key, happening);
  }
}

/** The cluster as all members that this browser reaches tell of it. While one of them answers, the page goes on. */
class Cluster extends Signal {
  readonly #sources = new Map<string, Source>([["", new Source("")]]);
  #isAsking = false;

  start(): void {
    login.listen(() => void this.#askAll());
    setInterval(() => void this.#askAll(), everyMs);
    void this.#askAll();
  }

  /** The latest word of the leader, else of a member that knows the newest term. */
  get voice(): Overview | undefined {
    const heard = this.#fresh.map(({ overview }) => overview!);
    const rank = ({ role, cluster }: Overview): number => cluster.term * 2 + (role === "leader" ? 1 : 0);
    return heard.sort((a, b) => rank(b) - rank(a))[0];
  }

  get facts(): ClusterFacts | undefined {
    return this.voice?.cluster;
  }

  /** Why nothing can be shown. */
  get failure(): Failure | undefined {
    if (this.voice !== undefined) return undefined;
    const failures = [...this.#sources.values()].map(({ failure }) => failure);
    return failures.find((one) => one?.needsLogin) ?? failures.find((one) => one !== undefined);
  }

  get members(): readonly Known[] {
    const facts = this.facts?.members ?? [];
    const self = this.voice;
    const ids = facts.length > 0 ? facts.map(({ id }) => id) : self === undefined ? [] : [self.id];
    return ids.map((id) => {
      const about = facts.find((one) => one.id === id);
      const answering = this.#fresh.find(({ overview }) => overview!.id === id);
      const last = answering ?? [...this.#sources.values()].find(({ overview }) => overview?.id === id);
      return {
        ...{ id, facts: about, overview: answering?.overview, samples: last?.samples ?? [] },
        base: answering?.base ?? (about?.http && baseOf(about.http)),
      };
    });
  }

  /** Everything that members have told of, the latest first. What several have seen stands there once. */
  get happenings(): readonly Happening[] {
    const found = new Map<string, Happening>();
    for (const { happenings } of this.#sources.values())
      for (const [key, one] of happenings) {
        const other = found.get(key);
        // Who has seen more knows the reason.
        if (other === undefined || one.text.length > other.text.length) found.set(key, one);
      }
    return [...found.values()].sort((a, b) => b.atMs - a.atMs || b.number - a.number);
  }

  /** Where commands on keys go: the leader if this browser reaches it, else any member that does answer. */
  get base(): string {
    const leader = this.members.find(
      ({ id, overview }) => id === this.facts?.leader && overview !== undefined,
    );
    return leader?.base ?? this.#fresh[0]?.base ?? "";
  }

  get #fresh(): readonly Source[] {
    return [...this.#sources.values()].filter(({ isFresh }) => isFresh);
  }

  async #askAll(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const sources = [...this.#sources.values()];
    const answers = sources.map((source) => source.ask().then(() => this.changed()));
    // Whoever does not answer holds up nobody.
    await Promise.race([Promise.all(answers), new Promise((resolve) => setTimeout(resolve, everyMs))]);
    this.#meet();
    this.#isAsking = false;
    this.changed();
  }

  /** Finds the other members, where this page may ask them, too. */
  #meet(): void {
    const own = this.#sources.get("")!.overview?.id;
    for (const { id, http } of this.facts?.members ?? []) {
      if (http === undefined || id === own) continue;
      const base = baseOf(http);
      if (!this.#sources.has(base)) this.#sources.set(base, new Source(base));
    }
  }
}

function baseOf(address: string): string {
  return `${location.protocol}//${address}/`;
}

export const cluster = new Cluster();
