import { type Delay, drawMs } from "../chance.ts";
import { crashKinds, stopKinds } from "../disk/crash.ts";
import { type Cut, cutsOf, partitionShapes } from "../network/partition.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { Prng } from "../prng.ts";
import { FaultCounts } from "../world/fault-counts.ts";
import type { SimWorld } from "../world/world.ts";
import type { ShardNode } from "./node.ts";
import { type Attempt, type SplitStep, splitSteps } from "./steps.ts";

export const splitFaults = ["crash", "partition", "pause", "snapshot"] as const;

export type SplitFault = (typeof splitFaults)[number];

/** Every combination of a step and a fault, as the summary of a run names it. */
export const aimedFaultNames: readonly string[] = splitSteps.flatMap((step) =>
  splitFaults.map((fault) => nameOf(fault, step)),
);

export interface FaultOptions {
  readonly kinds: readonly SplitFault[];
  /** If not empty, only these of `aimedFaultNames` are injected, each once. */
  readonly aims: readonly string[];
  /** The probability that a step before RELEASE or CANCEL gets a fault. */
  readonly aimChance: number;
  /** The time between the faults that are aimed at no step. */
  readonly every: Delay;
}

/** Durations below and above the election timeout, and above the time after which a frozen split is canceled. */
const durationsMs = [5, 50, 300, 300, 1_200, 4_000];

/** The probability of a fault at the steps that fewer attempts reach, since earlier faults get many canceled. */
const lateStepChances: Partial<Record<SplitStep, number>> = {
  ...{ release: 0.5, adopt: 0.5, "parent sweep": 0.7, "child sweep": 0.7 },
  ...{ cancel: 0.7, rejoin: 1 },
};

/** Injects faults at the steps of splits, and at random times. Each ends on its own. */
export class Faults {
  /** How often each of `aimedFaultNames` was injected. */
  readonly aimed: FaultCounts = new FaultCounts();
  readonly #world: SimWorld;
  readonly #sockets: SimSockets;
  readonly #nodes: readonly ShardNode[];
  readonly #options: FaultOptions;
  readonly #random: Prng;
  /** The functions that end the current faults. */
  readonly #repairs: Set<() => void> = new Set();
  readonly #turns: Map<SplitStep, number> = new Map();
  #isOver = false;

  constructor(world: SimWorld, sockets: SimSockets, nodes: readonly ShardNode[], options: FaultOptions) {
    this.#world = world;
    this.#sockets = sockets;
    this.#nodes = nodes;
    this.#options = options;
    this.#random = world.fork();
  }

  begin(): void {
    if (this.#options.aims.length > 0) return;
    const random = this.#random;
    this.#world.scheduler.after(drawMs(random, this.#options.every), () => {
      if (this.#isOver) return;
      const live = this.#nodes.filter(({ machine }) => machine.isUp);
      if (live.length > 0) this.#inject(random.pick(this.#options.kinds), [random.pick(live)], live);
      this.begin();
    });
  }

  /** Ends all faults, and injects no more. */
  end(): void {
    this.#isOver = true;
    this.#sockets.isCalm = true;
    for (const repair of [...this.#repairs]) repair();
  }

  /** Decides whether to inject a fault at a step that `node` has just reached. */
  aim(step: SplitStep, node: ShardNode, { parents, founders }: Attempt): void {
    const random = this.#random;
    const fault = this.#options.aims.length > 0 ? this.pendingAt(step) : this.#drawFault(step);
    if (fault === undefined) return;
    const all = [...parents, ...founders];
    // Without a delay, the node has not yet told anyone of the step.
    this.#world.scheduler.after(random.pick([0, 0, drawMs(random, { minMs: 0, meanMs: 1 })]), () => {
      const leaders = all.filter(({ running }) => running?.replica.leads);
      const victims = random.pick([[node], [node], [node], leaders, parents, founders, all]);
      if (this.#inject(fault, victims, all)) this.aimed.count(nameOf(fault, step));
    });
  }

  /** Returns a fault that `aims` requests at a step, and that has not been injected yet. */
  pendingAt(step: SplitStep): SplitFault | undefined {
    const isPending = (name: string): boolean =>
      this.#options.aims.includes(name) && this.aimed.of(name) === 0;
    return splitFaults.find((fault) => isPending(nameOf(fault, step)));
  }

  /** Separates nodes from all others for a time. */
  isolate(nodes: readonly ShardNode[], durationMs: number): void {
    if (!this.#isOver) this.#cut(cutsAround(nodes, this.#nodes), durationMs);
  }

  /** Makes nodes take a snapshot, and calls `saved` for each when it is complete. */
  snapshot(nodes: readonly ShardNode[], saved: (node: ShardNode) => void = () => {}): void {
    for (const node of nodes)
      node.machine.process?.reach(() => {
        this.#world.trace.note(`${node.id} is asked for a snapshot`);
        const saving = node.running?.replica.persistence?.save(this.#random.chance(0.5));
        // A node refuses while it recovers or forks.
        saving?.then(
          () => saved(node),
          () => {},
        );
      });
  }

  /** Each step gets the kinds of faults in turn, so that a few runs reach all combinations. */
  #drawFault(step: SplitStep): SplitFault | undefined {
    const { kinds, aimChance } = this.#options;
    if (!this.#random.chance(lateStepChances[step] ?? aimChance)) return undefined;
    const turn = this.#turns.get(step) ?? this.#random.below(kinds.length);
    this.#turns.set(step, turn + 1);
    return kinds[turn % kinds.length];
  }

  /** Returns false if the fault had nothing to hit. A partition separates the victims from the rest of `among`. */
  #inject(fault: SplitFault, candidates: readonly ShardNode[], among: readonly ShardNode[]): boolean {
    const random = this.#random;
    const victims = candidates.filter(({ machine }) => machine.isUp);
    if (this.#isOver || victims.length === 0) return false;
    this.#world.faults.count(fault);
    if (fault === "crash") for (const node of victims) this.#crash(node);
    else if (fault === "pause") for (const node of victims) this.#pause(node);
    else if (fault === "partition") this.#partition(victims, among);
    else {
      // A crash afterwards makes the node recover from that snapshot.
      const crashes = this.#options.kinds.includes("crash") && random.chance(0.3);
      this.snapshot([...new Set([...victims, ...among.filter(() => random.chance(0.5))])], (node) => {
        if (crashes) node.machine.process!.after(random.below(20), () => this.#crash(node));
      });
    }
    return true;
  }

  #crash(node: ShardNode): void {
    if (this.#isOver) return;
    node.crash(this.#random.pick([...crashKinds, ...stopKinds]));
    this.#repairAfter(this.#random.pick(durationsMs), () => node.restart());
  }

  #pause({ machine }: ShardNode): void {
    const process = machine.process!;
    if (process.isPaused) return;
    machine.pause();
    this.#repairAfter(this.#random.pick(durationsMs), () => {
      if (process.isAlive) machine.resume();
    });
  }

  #partition(victims: readonly ShardNode[], among: readonly ShardNode[]): void {
    const random = this.#random;
    const ids = among.map(({ id }) => id);
    const cuts =
      victims.length < among.length && random.chance(0.5)
        ? cutsAround(victims, this.#nodes)
        : cutsOf(random.pick(partitionShapes), ids, random, victims[0]!.id);
    this.#cut(cuts, random.pick(durationsMs));
  }

  #cut(cuts: readonly Cut[], durationMs: number): void {
    const { trace } = this.#world;
    const text = cuts.map(([from, to]) => `${from}>${to}`).join(" ");
    trace.note(`cut for ${durationMs} ms: ${text}`);
    this.#sockets.cut(cuts);
    this.#repairAfter(durationMs, () => this.#sockets.heal(cuts));
  }

  #repairAfter(delayMs: number, task: () => void): void {
    const repair = (): void => {
      if (this.#repairs.delete(repair)) task();
    };
    this.#repairs.add(repair);
    this.#world.scheduler.after(delayMs, repair);
  }
}

function nameOf(fault: SplitFault, step: SplitStep): string {
  return `${fault} at ${step}`;
}

/** Returns both directions between each of `nodes` and each of the rest of `all`. */
function cutsAround(nodes: readonly ShardNode[], all: readonly ShardNode[]): Cut[] {
  const others = all.filter((node) => !nodes.includes(node));
  return nodes.flatMap((a) =>
    others.flatMap((b): Cut[] => [
      [a.id, b.id],
      [b.id, a.id],
    ]),
  );
}
