import type { Configuration } from "../../src/raft/configuration.ts";
import type { Member } from "../../src/replica/member.ts";
import { drawMs } from "../chance.ts";
import { crashKinds } from "../disk/crash.ts";
import type { SimDisk } from "../disk/disk.ts";
import type { SimMachine } from "../machine/machine.ts";
import type { Prng } from "../prng.ts";
import type { SimWorld } from "../world/world.ts";
import { flipBits } from "./flip-bits.ts";
import { type Copy, type SimNode, votePath } from "./node.ts";
import type { Orders } from "./orders.ts";

/** The interval between the membership changes that make a node a member again. */
const everyMs = 150;
/** The time after the faults by which all requested membership changes have ended. */
const changesEndMs = 20_000;

/**
 * Faults that replace a node's disk: with an empty one under the same id, or by mistake with another node's.
 *
 * Losing the disks of a quorum loses what the quorum promised. So only one disk is lost at a time, only if
 * the cluster can do without it, and only while all members agree on the membership: a change that only a
 * dead node knows of might depend on this very disk. No other node leaves until this one has rejoined as a
 * new incarnation.
 */
export class LostDisks {
  readonly #world: SimWorld;
  readonly #nodes: readonly SimNode[];
  readonly #random: Prng;
  readonly #orders: Orders;
  #lost: SimNode | undefined;
  #wasMember = false;
  #wasVoter = false;
  #isOver = false;

  constructor(world: SimWorld, nodes: readonly SimNode[], orders: Orders) {
    this.#world = world;
    this.#nodes = nodes;
    this.#random = world.fork();
    this.#orders = orders;
  }

  /** Whether a node that lost its disk has not yet regained its former role. */
  get isBusy(): boolean {
    return this.#lost !== undefined;
  }

  end(): void {
    this.#isOver = true;
    // A damaged disk is replaced regardless.
    for (const node of this.#nodes) this.#putBack(node);
    this.#world.scheduler.after(changesEndMs, () => this.#replaceOutdated());
  }

  /** Rejoins a member that a delayed request has added after it lost its disk, and so with its former incarnation. */
  #replaceOutdated(): void {
    if (this.#lost !== undefined) return;
    for (const { id, about, isVoter } of this.#orders.leader?.member?.inForce.configuration.members ?? []) {
      const node = this.#nodes.find((one) => one.id === id)!;
      if (about === String(node.incarnation)) continue;
      [this.#lost, this.#wasMember, this.#wasVoter] = [node, true, isVoter];
      this.#bringBack(node);
      return;
    }
  }

  /** Wipes a node's disk (the "amnesia" fault). */
  lose(machine: SimMachine): void {
    const node = this.#nodeOf(machine);
    if (!this.#mayLose(node)) return;
    this.#world.faults.count("amnesia");
    this.#world.trace.note(`${node.id} loses its disk`);
    machine.crash(this.#random.pick(crashKinds), { isMachineOn: this.#random.chance(0.5) });
    this.#forget(node);
    this.#lost = node;
    this.#startLater(machine);
    this.#bringBack(node);
  }

  /** Mounts a copy of another node's disk by mistake, and restores the right one later. */
  mistake(machine: SimMachine): void {
    const node = this.#nodeOf(machine);
    // Skip nodes that have a foreign disk themselves, or this node could get a copy of its own.
    const others = this.#nodes
      .filter(
        (other) => other !== node && other.ownDisk === undefined && other.alive?.directory !== undefined,
      )
      .map((other) => other.machine);
    if (node.alive === undefined || node.alive.isClosing || others.length === 0 || node.ownDisk !== undefined)
      return;
    // A failing disk is repaired in place.
    if (node.isDamaged || machine.hasDiskFault) return;
    machine.crash(this.#random.pick(crashKinds), { isMachineOn: true });
    const other = this.#random.pick(others);
    this.#world.faults.count("foreign directory");
    this.#world.trace.note(`${node.id} gets the disk of ${other.id}`);
    node.ownDisk = machine.disk;
    machine.disk = machine.copyOf(other);
    node.isForeign = true;
    this.#startLater(machine);
    this.#later(() => this.#later(() => this.#putBack(node)));
  }

  /**
   * Starts a node from an old copy of its own directory, and restores the right one later. The copy's boot
   * number is not higher than the one that the others remember, so they reject it and it can neither lead nor
   * vote. Cases that the others cannot detect are excluded: a copy that is started more often than the
   * original, a copy from when the node was alone, and peers that have not seen its later starts.
   */
  rollBack(machine: SimMachine): void {
    const node = this.#nodeOf(machine);
    if (node.alive?.member?.inForce === undefined || node.alive.isClosing || node.ownDisk !== undefined)
      return;
    if (machine.hasDiskFault) return;
    const { copy } = node;
    if (copy === undefined || copy.incarnation !== node.incarnation) this.#copy(node);
    else if (this.#random.chance(0.3)) this.#takeOldVote(node, copy);
    else if (this.#isKnownToAll(node, copy)) {
      this.#world.faults.count("old directory");
      this.#world.trace.note(`${node.id} gets its directory of boot ${copy.boot}`);
      machine.crash(this.#random.pick(crashKinds), { isMachineOn: true });
      node.ownDisk = machine.disk;
      machine.disk = copy.disk;
      node.copy = undefined;
      node.isStray = true;
      // A second start of the copy could have a boot number that the others have not seen.
      let starts = 0;
      machine.beforeStart = () => {
        if (++starts > 1) this.#swapBack(node);
      };
      this.#startLater(machine);
      this.#later(() => this.#later(() => this.#putBack(node)));
    }
  }

  #copy(node: SimNode): void {
    const { directory, member } = node.alive!;
    const { boot } = directory!.identity;
    const { members } = member!.inForce.configuration;
    if (members.filter(({ isVoter }) => isVoter).length < 2) return;
    this.#world.trace.note(`${node.id} is copied`);
    node.machine.crash(this.#random.pick(crashKinds), { isMachineOn: true });
    const ids = members.map(({ id }) => id);
    node.copy = { disk: node.machine.disk.fork(), boot, incarnation: node.incarnation, ids };
    this.#startLater(node.machine);
  }

  /**
   * Restores only the vote file from the copy, and not the log. A node must refuse to start if its log shows
   * that the vote is too old. Other cases are undetectable and excluded.
   */
  #takeOldVote(node: SimNode, { disk }: Copy): void {
    const { machine } = node;
    const { log } = node.alive!;
    const bytes = disk.snapshotFiles().get(votePath);
    const [, term] = /"term": (\d+)/.exec(bytes?.toString("latin1") ?? "") ?? [];
    if (term === undefined || (log?.termOf(log.stableIndex) ?? 0) <= Number(term)) return;
    this.#world.faults.count("old vote");
    this.#world.trace.note(`${node.id} gets its vote of term ${term}`);
    machine.crash(this.#random.pick(crashKinds), { isMachineOn: true });
    node.ownDisk = machine.disk;
    machine.disk = machine.disk.fork();
    machine.disk.put(votePath, bytes!);
    node.hasOldVote = true;
    this.#startLater(machine);
    this.#later(() => this.#later(() => this.#putBack(node)));
  }

  /** Whether every node in the copy's or the current configuration has seen a later start of this node. */
  #isKnownToAll({ id, incarnation }: SimNode, { boot, ids }: Copy): boolean {
    const now = this.#orders.leader?.member?.inForce.configuration.members.map((member) => member.id);
    if (now === undefined) return false;
    return this.#nodes.every((other) => {
      if (other.id === id || !(ids.includes(other.id) || now.includes(other.id))) return true;
      const met = other.met.get(id);
      return met !== undefined && met.incarnation === incarnation && met.boot > boot;
    });
  }

  /**
   * Flips bits in a stopped node's files. Either the node refuses to start and gets its intact disk or an
   * empty one, or it does not read those bits and its disk is replaced later. Since data may be lost, the
   * rules for a lost disk apply meanwhile.
   */
  flip(machine: SimMachine): void {
    const node = this.#nodeOf(machine);
    if (node.ownDisk !== undefined || !this.#mayLose(node)) return;
    machine.crash(this.#random.pick(crashKinds), { isMachineOn: true });
    const intact = machine.disk.fork();
    const what = flipBits(machine.disk, this.#random);
    if (what !== undefined) {
      this.#world.faults.count(`bit flip in ${what}`);
      this.#world.trace.note(`${node.id} has a bit flip in ${what}`);
      this.#lost = node;
      node.isDamaged = true;
      node.hasTakenPart = false;
      this.#world.scheduler.after(2 * drawMs(this.#random, this.#world.knobs.faultFor), () => {
        this.#replace(node, intact);
      });
    }
    this.#startLater(machine);
  }

  /**
   * Replaces a damaged disk. A node that refused to start may get its intact data back, since nothing has
   * happened since.
   */
  #replace(node: SimNode, intact: SimDisk): void {
    const { machine } = node;
    const hasStarted = node.hasTakenPart || !node.wasRefused;
    if (machine.isUp) machine.crash("process", { isMachineOn: true });
    node.isDamaged = false;
    if (!hasStarted && this.#random.chance(0.5)) {
      machine.disk = intact;
      this.#lost = undefined;
    } else {
      this.#forget(node);
      this.#bringBack(node);
    }
    node.wasRefused = false;
    machine.start();
  }

  /** Gives a node an empty disk and a new incarnation. */
  #forget(node: SimNode): void {
    node.machine.wipe();
    node.machine.hasDiskFault = false;
    node.incarnation++;
    node.first = { members: [] };
    // Use a new map: messages still in flight from earlier processes keep what those processes knew.
    node.met = new Map();
    node.copy = undefined;
  }

  #nodeOf({ id }: SimMachine): SimNode {
    return this.#nodes.find((node) => node.id === id)!;
  }

  #putBack(node: SimNode): void {
    const { machine } = node;
    if (node.ownDisk === undefined) return;
    if (machine.isUp) machine.crash("process", { isMachineOn: true });
    this.#swapBack(node);
    if (!this.#isOver) machine.start();
  }

  #swapBack(node: SimNode): void {
    const { machine } = node;
    machine.beforeStart = () => {};
    machine.disk = node.ownDisk!;
    node.ownDisk = undefined;
    node.isForeign = false;
    node.hasOldVote = false;
    node.isStray = false;
  }

  #startLater(machine: SimMachine): void {
    this.#later(() => {
      if (!machine.isUp) machine.start();
    });
  }

  #later(task: () => void): void {
    this.#world.scheduler.after(drawMs(this.#random, this.#world.knobs.faultFor), () => {
      if (!this.#isOver) task();
    });
  }

  /** Whether all members are up, have applied the same configuration, and can do without this node. */
  #mayLose(node: SimNode): boolean {
    const placed = this.#orders.leader?.member?.placed;
    if (this.#lost !== undefined || placed === undefined) return false;
    if (node.alive === undefined || node.alive.isClosing || node.ownDisk !== undefined) return false;
    if (node.machine.hasDiskFault) return false;
    const { members } = placed.configuration;
    const isEven = this.#nodes
      .filter(({ id }) => members.some((member) => member.id === id))
      .every(
        ({ alive }) => alive?.member !== undefined && usesConfiguration(alive.member, placed.configuration),
      );
    const voters = members.filter(({ isVoter }) => isVoter);
    this.#wasMember = members.some(({ id }) => id === node.id);
    this.#wasVoter = voters.some(({ id }) => id === node.id);
    if (!isEven) return false;
    return !this.#wasVoter || (voters.length >= 3 && voters.length > this.#world.knobs.writeQuorum);
  }

  /**
   * Rejoins a node as an operator would: the voter becomes a learner with a new incarnation, and is promoted
   * once it has caught up.
   */
  #bringBack(node: SimNode): void {
    this.#world.scheduler.after(everyMs, () => {
      if (this.#step(node)) this.#lost = undefined;
      else this.#bringBack(node);
    });
  }

  /** Requests the next membership change. Returns true once the node has its former role. */
  #step(node: SimNode): boolean {
    const { id } = node;
    const about = String(node.incarnation);
    const nodeProcess = this.#orders.leader;
    if (nodeProcess === undefined) return false;
    const { configuration, index } = nodeProcess.member!.inForce;
    const member = configuration.members.find((one) => one.id === id);
    // Compare indexes: for a configuration from a snapshot, Raft knows the snapshot's index and not the
    // original entry.
    const isCommitted = index <= nodeProcess.member!.appliedIndex;
    if (member?.about === about && member.isVoter === this.#wasVoter) return isCommitted;
    if (member?.about === about) this.#orders.change(nodeProcess, { type: "promote", id });
    else if (member?.isVoter) this.#orders.change(nodeProcess, { type: "demote", id, about });
    else if (member !== undefined) this.#orders.change(nodeProcess, { type: "remove", id });
    else if (this.#wasMember) this.#orders.change(nodeProcess, { type: "addLearner", id, about });
    else return true;
    return false;
  }
}

/** Whether a member has applied this configuration and has no newer one in its log. */
function usesConfiguration({ placed, inForce }: Member, configuration: Configuration): boolean {
  const text = JSON.stringify(configuration);
  return JSON.stringify(placed.configuration) === text && JSON.stringify(inForce?.configuration) === text;
}
