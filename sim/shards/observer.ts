import type { Engine } from "../../src/engine/engine.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import type { ControlState } from "../../src/shards/control/state.ts";
import { type Violation, Violations } from "../checkers/checker.ts";
import { miscountedMemory } from "../checkers/memory/index.ts";
import { Owners } from "../checkers/shards/owners.ts";
import { TimeObserver } from "../run/time-observer.ts";
import type { SimWorld } from "../world/world.ts";
import type { NodeView } from "./node.ts";

/** The number of entries between two hashes of a node's whole state, and two recounts of its memory. */
const hashEvery = 16;

/** Checks the nodes' state after each event, and at the end of a run. */
export class ShardObserver<Node extends NodeView = NodeView> {
  readonly #world: SimWorld;
  readonly #nodes: readonly Node[];
  readonly #onStep: (node: Node) => void;
  readonly #time: TimeObserver;
  readonly #owners = new Owners();
  readonly #states = new Violations("states");
  readonly #memory = new Violations("memory");
  readonly #keys = new Violations("keys");
  readonly #queries = new Violations("queries");
  /** For each node, the step count of its process and its applied index when it was last observed. */
  readonly #seen: { steps: number; index: number }[];
  /** The first state hash of each shard at each index, and the node that had it. */
  readonly #hashes: Map<string, { readonly hash: string; readonly id: string }> = new Map();

  constructor(world: SimWorld, nodes: readonly Node[], onStep: (node: Node) => void) {
    this.#world = world;
    this.#nodes = nodes;
    this.#time = new TimeObserver(world, nodes);
    this.#onStep = onStep;
    this.#seen = nodes.map(() => ({ steps: 0, index: 0 }));
  }

  /** Must be called after each event. */
  look(): void {
    this.#time.look();
    for (let at = 0; at < this.#nodes.length; at++) {
      const [node, seen] = [this.#nodes[at]!, this.#seen[at]!];
      const steps = node.machine.process?.steps ?? 0;
      if (steps === seen.steps) continue;
      seen.steps = steps;
      this.#onStep(node);
      const { member } = node;
      if (member === undefined || member.appliedIndex === seen.index || !member.isBetweenEntries) continue;
      if (node.running!.replica.unavailability?.everything !== undefined) continue;
      seen.index = member.appliedIndex;
      // A new shard's first entry is a configuration, after which its state still names the parent.
      if (seen.index === member.placed.index) continue;
      this.#owners.applied(seen.index, node.ownership!, member.store.revision);
      this.#checkIndexes(node);
      if (seen.index % hashEvery === 0) this.#hash(node);
    }
  }

  /**
   * Checks the final state. `permanent` are keys that must exist, and `others` are keys that may. `firstSlots`
   * has the first slot of each shard, as the operator chose it.
   */
  settled(firstSlots: readonly number[], permanent: readonly string[], others: readonly string[]): void {
    this.#owners.settled();
    const required = new Set(permanent);
    for (const node of this.#nodes.filter(({ isInCluster }) => isInCluster)) {
      this.#hash(node);
      const { store } = node.running!.replica;
      for (const key of [...permanent, ...others]) {
        const slot = keySlot(Buffer.from(key));
        const isOwn = Math.max(...firstSlots.filter((first) => first <= slot)) === firstSlots[node.shard];
        const exists = store.revisionOf(0, Buffer.from(key)) !== 0;
        if (exists && !isOwn) this.#keys.add(`${node.id} still has ${key}, which belongs to another shard.`);
        if (!exists && isOwn && required.has(key)) this.#keys.add(`${node.id} has lost ${key}.`);
      }
    }
  }

  finish(): readonly Violation[] {
    return [
      ...this.#owners.finish(),
      ...this.#time.finish(),
      ...this.#states.all,
      ...this.#keys.all,
      ...this.#memory.all,
      ...this.#queries.all,
    ];
  }

  /** An index must never miss the documents of another shard. */
  #checkIndexes({ id, member, ownership }: NodeView): void {
    const { indexes, shard } = member!.deadlines as Engine;
    if (indexes.all.length > 0 && (shard.isSharded || ownership!.split !== undefined))
      this.#queries.add(`${id} has a search index during or after a split.`);
  }

  #hash({ id, member, ownership, running }: NodeView): void {
    for (const text of miscountedMemory(running!.server, member!.deadlines as Engine))
      this.#memory.add(`On ${id}, ${text}.`);
    const hash = running!.replica.store.stateHash();
    const place = `index ${member!.appliedIndex} of shard ${ownership!.shard} (split ${ownership!.ticket})`;
    const first = this.#hashes.get(place) ?? { hash, id };
    this.#hashes.set(place, first);
    this.#world.trace.mix(Number.parseInt(hash.slice(0, 8), 16));
    if (first.hash !== hash) this.#states.add(`At ${place}, the state of ${id} is not that of ${first.id}.`);
  }
}

/** Whether the members of a shard have finished all splits, are its only members, and have applied its whole log. */
export function isSettled(members: readonly NodeView[]): boolean {
  const leader = members.find(({ running }) => running?.replica.leads)?.member;
  const isDone = ({ shard, isReady, member, ownership }: NodeView): boolean =>
    isReady &&
    member !== undefined &&
    member.appliedIndex === leader?.status.lastIndex &&
    member.isBetweenEntries &&
    ownership!.shard === shard &&
    (ownership!.split ?? ownership!.parent ?? ownership!.sweepAt) === undefined;
  const configured = leader?.status.configuration.members ?? [];
  const { standbys = [] }: ControlState = JSON.parse(leader?.store.shard.record("control") || "{}");
  const haveTheirRoles = configured.every(({ id, isVoter }) => isVoter || standbys.includes(id));
  return configured.length === members.length && haveTheirRoles && members.every(isDone);
}

export function describeNode({ id, isReady, member, ownership, machine }: NodeView): string {
  if (member === undefined || !isReady) return `${id} is ${machine.isUp ? "starting" : "down"}`;
  const { role, term, lastIndex, configuration } = member.status;
  const members = configuration.members.map((one) => (one.isVoter ? one.id : `(${one.id})`)).join(" ");
  const { split, ...rest } = ownership!;
  return `${id} is ${role} in term ${term} with ${members}, has applied ${member.appliedIndex} of ${lastIndex}: \
${JSON.stringify({ ...rest, split: split?.ticket })}`;
}
