import type { Change } from "../../src/raft/configuration.ts";
import type { Prng } from "../prng.ts";
import type { SimWorld } from "../world/world.ts";
import type { NodeProcess, SimNode } from "./node.ts";

/** Sends administrative requests to nodes, and picks their recipients. */
export class Orders {
  readonly #world: SimWorld;
  readonly #nodes: readonly SimNode[];
  readonly #random: Prng;

  constructor(world: SimWorld, nodes: readonly SimNode[]) {
    this.#world = world;
    this.#nodes = nodes;
    this.#random = world.fork();
  }

  /** Delivers a request as soon as the node's process runs. Its result is not relied on. */
  give(nodeProcess: NodeProcess, kind: string, what: string, order: () => Promise<void>): void {
    const { faults, trace } = this.#world;
    faults.count(kind);
    trace.note(`${nodeProcess.id} is told: ${kind} ${what}`);
    const done = (): void => {
      faults.count(`${kind} done`);
      trace.note(`${nodeProcess.id} has done: ${kind} ${what}`);
    };
    nodeProcess.reach(() => {
      order().then(done, () => {});
    });
  }

  change(nodeProcess: NodeProcess, change: Change): void {
    this.give(nodeProcess, change.type, change.id, () => nodeProcess.member!.changeMembers(change));
  }

  /** The leader with the highest term. */
  get leader(): NodeProcess | undefined {
    return this.#leaders.sort((a, b) => b.member!.status.term - a.member!.status.term)[0];
  }

  /** A node that considers itself leader or, occasionally, any node. */
  get leaderOrAnybody(): NodeProcess | undefined {
    const leaders = this.#leaders;
    const some = leaders.length > 0 && this.#random.chance(0.9) ? leaders : this.#nodeProcesses;
    return some.length > 0 ? this.#random.pick(some) : undefined;
  }

  get #nodeProcesses(): NodeProcess[] {
    return this.#nodes.flatMap(({ alive }) =>
      alive?.member?.status === undefined || alive.isStray ? [] : [alive],
    );
  }

  get #leaders(): NodeProcess[] {
    return this.#nodeProcesses.filter(({ member }) => member!.status.role === "leader");
  }
}
