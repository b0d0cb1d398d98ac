import type { Change } from "../../src/raft/configuration.ts";
import { drawMs } from "../chance.ts";
import { type DiskFaultKind, injectDiskFault, makeRoom, repairDisk } from "../disk/disk-faults.ts";
import type { SimMachine } from "../machine/machine.ts";
import type { Cut } from "../network/partition.ts";
import type { Prng } from "../prng.ts";
import type { OperatorFault } from "../world/knobs.ts";
import type { Operator } from "../world/storm.ts";
import type { SimWorld } from "../world/world.ts";
import { drawChanges } from "./draw-changes.ts";
import { LostDisks } from "./lost-disks.ts";
import type { NodeProcess, SimNode } from "./node.ts";
import { Orders } from "./orders.ts";

/** A process that has not shut down within this time is killed. */
const timeoutMs = 2_000;
/** The maximum number of consecutive leadership transfers, and the maximum delay between them. */
const transfersMax = 8;
const transferEveryMs = 300;
/** The delay between the changes of a series, and the number of attempts for each. */
const seriesEveryMs = 200;
const triesMax = 8;
/** Faults after which the cluster may have other voters. */
const changesMembers: readonly string[] = ["members", "amnesia", "old directory", "bit flip"];

function isHealthy({ alive }: SimNode): boolean {
  return alive?.isServing === true && !alive.isClosing && alive.member!.unavailability === undefined;
}

/**
 * Simulates operators and their scripts, who transfer leadership, change members and restart nodes at the
 * worst moments. Their results are not relied on: a request may be rejected or have an unknown outcome.
 */
export class ClusterOperator implements Operator {
  readonly #world: SimWorld;
  readonly #nodes: readonly SimNode[];
  readonly #random: Prng;
  readonly #orders: Orders;
  readonly #disks: LostDisks;
  #isOver = false;
  /** The node that was last told that its state is corrupt. */
  #repaired: SimNode | undefined;

  constructor(world: SimWorld, nodes: readonly SimNode[]) {
    this.#world = world;
    this.#nodes = nodes;
    this.#random = world.fork();
    this.#orders = new Orders(world, nodes);
    this.#disks = new LostDisks(world, nodes, this.#orders);
  }

  /** Whether a node is in the process of rejoining. */
  get isBusy(): boolean {
    return this.#disks.isBusy;
  }

  end(): void {
    this.#isOver = true;
    this.#disks.end();
    for (const { machine } of this.#nodes) repairDisk(machine);
    for (const { alive, machine } of this.#nodes) if (alive?.isClosing) this.#end(alive, machine);
  }

  strike(fault: OperatorFault, machine: SimMachine): void {
    switch (fault) {
      case "transfer":
        this.#transfers(this.#random.chance(0.2) ? 1 + this.#random.below(transfersMax) : 1);
        break;
      case "clean restart":
        this.#restart(machine);
        break;
      case "members":
        if (this.#disks.isBusy) break;
        this.#changes();
        // Simulate a second operator who acts at the same time.
        if (this.#random.chance(0.4)) this.#changes();
        break;
      case "amnesia":
        this.#disks.lose(machine);
        break;
      case "foreign directory":
        this.#disks.mistake(machine);
        break;
      case "old directory":
        this.#disks.rollBack(machine);
        break;
      case "bit flip":
        this.#disks.flip(machine);
        break;
      case "state repair":
        this.#repair(machine);
        break;
      default:
        this.#spoil(fault, machine);
    }
  }

  /** Makes a disk fail until it is repaired and the process is restarted, as an operator would have to do. */
  #spoil(kind: DiskFaultKind, machine: SimMachine): void {
    if (!machine.isUp || machine.hasDiskFault || machine.process!.isPaused) return;
    this.#world.faults.count(kind);
    this.#world.trace.note(`${machine.id} has a ${kind}`);
    injectDiskFault(kind, machine, this.#random);
    const { scheduler, knobs } = this.#world;
    const forMs = drawMs(this.#random, knobs.faultFor);
    // A log that only ran out of space resumes when space is freed.
    if (this.#random.chance(0.5)) scheduler.after(forMs / 2, () => makeRoom(machine));
    scheduler.after(forMs, () => {
      if (!this.#isOver) repairDisk(machine);
    });
  }

  /**
   * Makes a member act as if it had failed the state check; its data is intact, so the checkers still apply. Only one member at a
   * time, and only among a fixed set of voters: a repair needs a healthy leader.
   */
  #repair(machine: SimMachine): void {
    const { voters, faults } = this.#world.knobs;
    const isFixed = voters >= 3 && !faults.some((fault) => changesMembers.includes(fault));
    const node = this.#nodes.find((one) => one.machine === machine)!;
    const isMember = node.alive?.member?.inForce.configuration.members.some(({ id }) => id === node.id);
    if (!isFixed || !isMember || machine.process!.isPaused) return;
    const nodeProcess = node.alive!;
    nodeProcess.reach(() => {
      if (!isHealthy(node) || (this.#repaired !== undefined && !isHealthy(this.#repaired))) return;
      this.#repaired = node;
      this.#world.faults.count("state repair");
      this.#world.trace.note(`${node.id} takes its state for corrupt`);
      nodeProcess.durable!.runner.guard.check.cancel();
      nodeProcess.durable!.runner.guard.repair.begin(nodeProcess.member!.appliedIndex);
    });
  }

  // Leadership

  #transfers(left: number): void {
    this.#transfer();
    if (left > 1)
      this.#world.scheduler.after(this.#random.below(transferEveryMs), () => {
        if (!this.#isOver) this.#transfers(left - 1);
      });
  }

  /**
   * Asks a presumed leader, or occasionally any node, to transfer leadership to a random node or to its own
   * choice.
   */
  #transfer(): void {
    const nodeProcess = this.#orders.leaderOrAnybody;
    if (nodeProcess === undefined) return;
    const to = this.#random.chance(0.6) ? this.#random.pick(this.#nodes).id : undefined;
    // Sometimes make the target unreachable.
    if (to !== undefined && to !== nodeProcess.id && this.#random.chance(0.25))
      this.#cutOff(to, "successor cut off");
    this.#orders.give(nodeProcess, "transfer", to ?? "anybody", () =>
      nodeProcess.member!.transferLeadership(to),
    );
  }

  // Membership

  /**
   * Requests one membership change, possibly from a partitioned leader, or a series of changes in sequence.
   */
  #changes(): void {
    const nodeProcess = this.#orders.leaderOrAnybody;
    if (nodeProcess === undefined) return;
    if (this.#random.chance(0.25)) this.#cutOff(nodeProcess.id, "asked while cut off");
    const { configuration } = nodeProcess.member!.status;
    const [first, ...others] = drawChanges(configuration, this.#nodes, this.#random);
    if (first === undefined) return;
    this.#change(nodeProcess, first, () => this.#continueChange(others, triesMax));
  }

  #change(nodeProcess: NodeProcess, change: Change, then: () => void): void {
    const { type, id } = change;
    this.#orders.give(nodeProcess, type, id, async () => {
      // The request may arrive late, after a disk was lost: see lost-disks.ts.
      if (this.#disks.isBusy) throw new Error("too late");
      await nodeProcess.member!.changeMembers(change);
      then();
      if (type === "remove") this.#endRemoved(id);
    });
  }

  /** Usually stops a removed member right away. */
  #endRemoved(id: string): void {
    const { alive, machine } = this.#nodes.find((node) => node.id === id)!;
    if (this.#isOver || alive === undefined || !this.#random.chance(0.7)) return;
    this.#world.scheduler.after(this.#random.below(5), () => {
      if (!this.#isOver) this.#end(alive, machine);
    });
  }

  /** Continues a series of changes, retrying each on the current leader until it succeeds. */
  #continueChange(changes: readonly Change[], tries: number): void {
    const [next, ...others] = changes;
    if (next === undefined || tries === 0) return;
    let isDone = false;
    this.#world.scheduler.after(this.#random.below(seriesEveryMs), () => {
      if (this.#isOver) return;
      const nodeProcess = this.#orders.leaderOrAnybody;
      if (nodeProcess !== undefined)
        this.#change(nodeProcess, next, () => {
          isDone = true;
          this.#continueChange(others, triesMax);
        });
      this.#world.scheduler.after(seriesEveryMs, () => {
        if (!isDone) this.#continueChange(changes, tries - 1);
      });
    });
  }

  #cutOff(id: string, what: string): void {
    const { network, scheduler, faults, knobs } = this.#world;
    const others = this.#nodes.filter((node) => node.id !== id);
    const cuts = others.flatMap((node): Cut[] => [
      [id, node.id],
      [node.id, id],
    ]);
    faults.count(what);
    network.cut(cuts);
    scheduler.after(drawMs(this.#random, knobs.faultFor), () => {
      if (!this.#isOver) network.heal(cuts);
    });
  }

  // Processes

  /**
   * Restarts a process gracefully: it finishes accepted work, and may transfer leadership and take a final
   * snapshot.
   */
  #restart(machine: SimMachine): void {
    const nodeProcess = this.#nodes.find(({ id }) => id === machine.id)?.alive;
    if (nodeProcess === undefined || nodeProcess.process.isPaused || nodeProcess.isClosing) return;
    const { faults, trace, scheduler } = this.#world;
    faults.count("clean restart");
    trace.note(`${nodeProcess.id} is told to end`);
    const [handsOver, saves] = [this.#random.chance(0.5), this.#random.chance(0.5)];
    const end = (): void => this.#end(nodeProcess, machine);
    nodeProcess.reach(() => {
      nodeProcess.close(handsOver, saves).then(() => {
        faults.count("clean restart done");
        scheduler.after(0, end);
      }, end);
    });
    scheduler.after(timeoutMs, end);
  }

  #end(nodeProcess: NodeProcess, machine: SimMachine): void {
    if (!nodeProcess.process.isAlive) return;
    machine.crash("process", { isMachineOn: true });
    const { scheduler, knobs } = this.#world;
    scheduler.after(drawMs(this.#random, knobs.faultFor), () => {
      if (!this.#isOver && !machine.isUp) machine.start();
    });
  }
}
