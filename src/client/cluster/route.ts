import type { Operation } from "../operations/operation.ts";
import type { ReadPolicy } from "../options/options.ts";
import type { ClientCluster } from "./cluster.ts";
import type { Freshness } from "./freshness.ts";
import type { ClientNode } from "./node.ts";

/** Chooses the node for an operation. Any node accepts any operation, so the choice affects only latency. */
export class Router {
  readonly #cluster: ClientCluster;
  readonly #freshness: Freshness;
  readonly #policy: ReadPolicy;
  readonly #random: () => number;
  #rotation = 0;

  constructor(cluster: ClientCluster, freshness: Freshness, policy: ReadPolicy, random: () => number) {
    this.#cluster = cluster;
    this.#freshness = freshness;
    this.#policy = policy;
    this.#random = random;
  }

  /**
   * Picks a node for an operation, preferring a different one than on the last attempt. Returns undefined if
   * all nodes are backing off.
   */
  pick(operation: Operation): ClientNode | undefined {
    const { healthy } = this.#cluster;
    return this.#pickOf(healthy.length > 0 ? healthy : this.#cluster.candidates, operation);
  }

  /**
   * Picks a node for a stale read among those that have applied all of this client's writes. Returns
   * undefined if there is none.
   */
  pickFresh(operation: Operation): ClientNode | undefined {
    const fresh = this.#cluster.healthy.filter((node) => this.#freshness.has(node, operation.words));
    return this.#pickOf(fresh, operation);
  }

  #pickOf(nodes: readonly ClientNode[], { kind, node: avoided }: Operation): ClientNode | undefined {
    const { leader } = this.#cluster;
    if (leader !== undefined && (kind !== "read" || this.#policy === "leader")) {
      if (leader.breaker.isClosed && leader !== avoided && nodes.includes(leader)) return leader;
    }
    if (kind === "read") void this.#cluster.probeMembers();
    return this.#choose(nodes, avoided);
  }

  #choose(nodes: readonly ClientNode[], avoided: ClientNode | undefined): ClientNode | undefined {
    if (nodes.length <= 1) return nodes[0];
    const others = avoided === undefined ? nodes : nodes.filter((node) => node !== avoided);
    const first = this.#first(others.length);
    if (this.#policy === "random" || this.#policy === "round-robin") return others[first];
    const weight = this.#policy === "nearest" ? latencyOf : inFlightOf;
    let best = others[first]!;
    for (let i = 1; i < others.length; i++) {
      const node = others[(first + i) % others.length]!;
      if (weight(node) < weight(best)) best = node;
    }
    return best;
  }

  /**
   * Returns the index of the first candidate. It rotates, so that equally good nodes share the load evenly.
   */
  #first(count: number): number {
    this.#rotation = (this.#rotation + 1) | 0;
    return this.#policy === "random" ? Math.floor(this.#random() * count) : (this.#rotation >>> 0) % count;
  }
}

function inFlightOf({ inFlight }: ClientNode): number {
  return inFlight;
}

function latencyOf({ latencyMs }: ClientNode): number {
  return latencyMs;
}
