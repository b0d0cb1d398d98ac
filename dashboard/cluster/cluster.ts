import type {
  ClusterEvent,
  ClusterInfo,
  Layout,
  MemberDetails,
  Overview,
  Sample,
} from "../../src/http/api.ts";
import { Signal } from "../parts/signal.ts";
import type { Failure } from "./ask.ts";
import { linkTo } from "./links.ts";
import { login } from "./login.ts";
import { Source } from "./source.ts";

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

/**
 * The cluster state, merged from all members that this browser can reach. The dashboard keeps working while
 * any member responds.
 */
class Cluster extends Signal {
  readonly #sources = new Map<string, Source>([["", new Source("")]]);

  start(): void {
    const pollAll = (): void => {
      for (const source of this.#sources.values()) void this.#poll(source);
    };
    login.listen(pollAll);
    setInterval(pollAll, pollIntervalMs);
    pollAll();
  }

  /** The most authoritative overview. Undefined without permission for INFO. */
  get bestOverview(): Overview | undefined {
    return this.#responding.find(({ overview }) => overview !== undefined)?.overview;
  }

  get info(): ClusterInfo | undefined {
    return this.bestOverview?.cluster;
  }

  /** The most authoritative layout, which every user may see. */
  get layout(): Layout | undefined {
    return this.#responding[0]?.layout;
  }

  /** The shards of the cluster. `info` and `members` describe only the one that served the dashboard. */
  get sharding(): Layout["sharding"] {
    return this.layout?.sharding;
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
    const failures = [...this.#responding, ...this.#sources.values()].map(({ failure }) => failure);
    return failures.find((one) => one?.needsLogin) ?? failures.find((one) => one !== undefined);
  }

  get members(): readonly MemberState[] {
    const info = this.info?.members ?? [];
    const self = this.bestOverview;
    const ids = info.length > 0 ? info.map(({ id }) => id) : self === undefined ? [] : [self.id];
    return ids.map((id) => {
      const about = info.find((one) => one.id === id);
      const answering = this.#sourceOf(id);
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

  /** The base URL for key commands: the leader's if this browser can reach it, otherwise that of a responding member. */
  get base(): string {
    return this.bases[0]!;
  }

  /** The base URLs of all known members, in the order in which to try them. */
  get bases(): readonly string[] {
    return [...new Set([...this.#responding.map(({ base }) => base), ...this.#sources.keys()])];
  }

  /** The members that this browser can query, for data that each member has on its own. */
  get reachable(): readonly { readonly id: string; readonly base: string }[] {
    const found = this.#memberIds.flatMap((id) => {
      const base = this.#sourceOf(id)?.base;
      return base === undefined ? [] : { id, base };
    });
    return found.length > 0 ? found : [{ id: linkTo(this.base).id ?? "this node", base: this.base }];
  }

  /** The IDs of the members that are missing from `reachable`. */
  get unreachable(): readonly string[] {
    return this.#memberIds.filter((id) => this.#sourceOf(id) === undefined);
  }

  #sourceOf(id: string): Source | undefined {
    return this.#responding.find(({ layout }) => layout?.id === id);
  }

  /** The IDs of the members that have joined. */
  get #memberIds(): readonly string[] {
    return this.layout?.cluster.members.flatMap(({ id, isAwaited }) => (isAwaited ? [] : id)) ?? [];
  }

  /** The responding members, the most authoritative first: by term, and the leader before the others. */
  get #responding(): readonly Source[] {
    const rank = ({ layout }: Source): number =>
      layout === undefined ? -1 : layout.cluster.term * 2 + (layout.role === "leader" ? 1 : 0);
    return [...this.#sources.values()]
      .filter(({ isResponding }) => isResponding)
      .sort((a, b) => rank(b) - rank(a));
  }

  /** Polls a member, and then at once any others that have become known. */
  async #poll(source: Source): Promise<void> {
    await source.poll();
    // A leader that the others still follow is only busy, and so may be the only member that this browser knows.
    const link = linkTo(source.base);
    if (source.failure?.isUnreachable && this.layout !== undefined && this.layout.cluster.leader !== link.id)
      link.abortPending();
    for (const base of this.#otherAddresses.map(baseOf).filter((one) => !this.#sources.has(one))) {
      this.#sources.set(base, new Source(base));
      void this.#poll(this.#sources.get(base)!);
    }
    this.changed();
  }

  /** The HTTP addresses of all members but the one that served the dashboard, which names them even before a login. */
  get #otherAddresses(): readonly string[] {
    const others = this.layout?.cluster.members.filter(({ id }) => id !== linkTo("").id);
    return (
      others?.flatMap(({ http }) => http ?? []) ?? this.#sources.get("")!.failure?.refusal?.addresses ?? []
    );
  }
}

/** Returns the URL of the dashboard at a HOST:PORT. */
export function baseOf(address: string): string {
  return `${location.protocol}//${address}/`;
}

export const cluster = new Cluster();
