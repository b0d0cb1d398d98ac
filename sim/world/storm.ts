import type { DiskCall } from "../../src/platform/disk/disk.ts";
import { drawMs } from "../chance.ts";
import { crashKinds } from "../disk/crash.ts";
import type { SimMachine } from "../machine/machine.ts";
import { calmNetwork } from "../network/network.ts";
import { cutsOf, partitionShapes } from "../network/partition.ts";
import type { Prng } from "../prng.ts";
import { isOperatorFault, type MachineFault, type OperatorFault, type StormFault } from "./knobs.ts";
import type { SimWorld } from "./world.ts";

/** The maximum duration of a disk hang. */
const hangMsMax = 30_000;

/**
 * Disk calls that change directory entries. A crash is triggered at one of the next `nameCallsMax` of them.
 */
const changesNames: ReadonlySet<DiskCall> = new Set(["rename", "remove", "syncDirectory"]);
const nameCallsMax = 6;
/** The time within which such a call completes on a disk that is not slow. */
const callMsMax = 0.2;

/**
 * Files that are renamed when a snapshot is complete: one received from the leader, after which the log
 * restarts, or the node's own.
 */
const snapshotFiles = ["/received.partial", "/received.partial", "/new.partial"] as const;
/** The number of syncs after that rename until the log is consistent with the snapshot. */
const syncsAfterSnapshot = 4;

/** How often, and how soon, a restarted process may crash again. */
const crashLoopsMax = 4;
const crashLoopUptimeMsMax = 300;

/** The probability that a machine goes off together with the others. */
const powerFailureChance = 0.2;

/** Performs administrative actions on the nodes at the worst possible moments. */
export interface Operator {
  /** Injects and counts a fault if that is possible now. The operator also ends the fault. */
  strike(fault: OperatorFault, machine: SimMachine): void;
  /** Stops injecting faults and restores whatever was removed. */
  end(): void;
}

/**
 * Injects faults at random times, each of which ends by itself. During the storm any fault may hit any
 * machine. Afterwards everything works again, and the cluster must recover.
 */
export class Storm {
  readonly #world: SimWorld;
  readonly #random: Prng;
  readonly #operator: Operator | undefined;
  readonly #faults: readonly StormFault[];
  #isOver = false;

  /** Without an operator, only machine and network faults are injected. */
  constructor(world: SimWorld, operator?: Operator) {
    this.#world = world;
    this.#random = world.fork();
    this.#operator = operator;
    const { faults } = world.knobs;
    this.#faults = operator === undefined ? faults.filter((fault) => !isOperatorFault(fault)) : faults;
  }

  begin(): void {
    if (this.#faults.length > 0) this.#next();
    const faults = this.#faults.filter((fault) => interruptions.has(fault));
    this.#world.interrupt = (machine) => {
      if (this.#isOver || faults.length === 0) return;
      this.#world.faults.count("fault during a sliced write");
      this.#strike(this.#random.pick(faults), machine);
    };
  }

  /** Heals all faults and restarts every machine that is down. */
  end(): void {
    this.#isOver = true;
    const { network, machines, trace } = this.#world;
    trace.note("the storm is over");
    network.weather = calmNetwork;
    network.healAll();
    for (const machine of machines) {
      machine.pace.extraSyncMs = 0;
      machine.pace.extraCallMs = 0;
      machine.time.thawWall();
      machine.time.rate = 1;
    }
    this.#operator?.end();
    for (const machine of machines) {
      if (!machine.isUp) machine.start();
      else if (machine.process!.isPaused) machine.resume();
    }
  }

  #next(): void {
    const { scheduler, knobs } = this.#world;
    scheduler.after(drawMs(this.#random, knobs.faultEvery), () => {
      if (this.#isOver) return;
      this.#strike(this.#random.pick(this.#faults), this.#victim());
      this.#next();
    });
  }

  #strike(fault: StormFault, machine: SimMachine): void {
    if (isOperatorFault(fault)) {
      this.#operator!.strike(fault, machine);
      return;
    }
    const end = this.#strikeMachine(fault, machine);
    if (end === undefined) return;
    this.#world.scheduler.after(drawMs(this.#random, this.#world.knobs.faultFor), () => {
      if (!this.#isOver) end();
    });
  }

  #strikeMachine(fault: MachineFault, machine: SimMachine): (() => void) | undefined {
    const { process } = machine;
    if (needsProcess.has(fault) && (process?.isAlive !== true || process.isPaused)) return undefined;
    this.#world.faults.count(fault);
    return this.#begin(fault, machine);
  }

  /** Picks a leader at least half of the time, since faults on other nodes have less effect. */
  #victim(): SimMachine {
    const leading = this.#world.leading();
    const isLeader = leading.length > 0 && this.#random.chance(0.5);
    return this.#random.pick(isLeader ? leading : this.#world.machines);
  }

  /** Starts a fault and returns the function that ends it. */
  #begin(fault: MachineFault, machine: SimMachine): (() => void) | undefined {
    switch (fault) {
      case "crash":
        return this.#crash(machine, true);
      case "machine off":
        return this.#random.chance(powerFailureChance)
          ? this.#failPower(machine)
          : this.#crash(machine, false);
      case "pause":
        machine.pause();
        return resumeMachine(machine);
      case "block":
        return this.#block(machine);
      case "long command":
        return this.#longCommand(machine);
      case "suspend":
        machine.suspend();
        return resumeMachine(machine);
      case "sleep":
        machine.sleep();
        return resumeMachine(machine);
      case "partition":
        return this.#part(machine);
      case "slow link":
        return this.#slowLink();
      case "half-open":
        this.#halfOpen(machine);
        return undefined;
      case "slow disk":
        machine.pace.extraSyncMs = this.#random.below(this.#random.pick([50, 1_000, hangMsMax]));
        machine.pace.extraCallMs = this.#random.below(this.#random.pick([1, 10, 100]));
        return () => {
          machine.pace.extraSyncMs = 0;
          machine.pace.extraCallMs = 0;
        };
      case "clock jump":
        machine.time.jumpWall(
          this.#random.pick([-1, 1]) * this.#random.below(this.#random.pick([100, 86_400_000])),
        );
        return undefined;
      case "clock freeze":
        machine.time.freezeWall();
        return () => machine.time.thawWall();
      case "clock rate":
        machine.time.rate = this.#random.pick([0.9, 1, 1.1]);
        return undefined;
    }
  }

  /**
   * Crashes a process immediately, or at an upcoming directory change, when a multi-step update is half done,
   * or when any node next completes a snapshot. These windows are so short that random timing would rarely
   * hit them.
   */
  #crash(machine: SimMachine, isMachineOn: boolean): (() => void) | undefined {
    const { process, disk } = machine;
    const crash = (): void => {
      if (machine.process === process && process!.isAlive)
        machine.crash(this.#random.pick(crashKinds), { isMachineOn });
    };
    const when = this.#random.pick(["now", "now", "names", "snapshot"]);
    if (when === "snapshot") {
      const file = this.#random.pick(snapshotFiles);
      for (const one of this.#world.machines) this.#crashAtSnapshot(one, file, isMachineOn);
      return undefined;
    }
    if (when === "now") crash();
    else {
      let left = 1 + this.#random.below(nameCallsMax);
      disk.onCall = (_number, call) => {
        if (!changesNames.has(call) || --left > 0 || this.#isOver) return;
        disk.onCall = undefined;
        // Crash while the call is in flight, or just after it completes.
        this.#world.scheduler.after(this.#random.pick([0, callMsMax]), crash);
      };
    }
    return () => {
      disk.onCall = undefined;
      crash();
      this.#startAgain(
        machine,
        this.#random.pick([0, 0, 0, 1 + this.#random.below(crashLoopsMax)]),
        isMachineOn,
      );
    };
  }

  /** Turns off all machines at once. Sometimes `survivor` stays on, and keeps counting time on its own. */
  #failPower(survivor: SimMachine): () => void {
    const hasSurvivor = this.#random.chance(0.3);
    const victims = this.#world.machines.filter((one) => one.isUp && !(hasSurvivor && one === survivor));
    this.#world.faults.count("power failure");
    for (const machine of victims) machine.crash(this.#random.pick(crashKinds), { isMachineOn: false });
    return () => victims.forEach(startAgain);
  }

  /**
   * Restarts a machine and crashes it quickly `crashLoops` more times, so that peers barely notice the
   * restarts.
   */
  #startAgain(machine: SimMachine, crashLoops: number, isMachineOn: boolean): void {
    startAgain(machine);
    if (crashLoops === 0) return;
    const { process } = machine;
    this.#world.scheduler.after(this.#random.below(crashLoopUptimeMsMax), () => {
      if (this.#isOver || machine.process !== process || process?.isAlive !== true) return;
      this.#world.faults.count("crash again");
      machine.crash(this.#random.pick(crashKinds), { isMachineOn });
      this.#startAgain(machine, crashLoops - 1, isMachineOn);
    });
  }

  #crashAtSnapshot(machine: SimMachine, file: string, isMachineOn: boolean): void {
    const { process, disk } = machine;
    const { scheduler, knobs, faults } = this.#world;
    if (process?.isAlive !== true) return;
    disk.onCall = (_number, call, path) => {
      if (call !== "rename" || !path.endsWith(file)) return;
      disk.onCall = undefined;
      const delayMs = drawMs(this.#random, {
        minMs: 0,
        meanMs: syncsAfterSnapshot * knobs.disk.sync.meanMs,
      });
      scheduler.after(delayMs, () => {
        if (this.#isOver || machine.process !== process || !process.isAlive) return;
        faults.count("crash at a snapshot");
        machine.crash(this.#random.pick(crashKinds), { isMachineOn });
        scheduler.after(drawMs(this.#random, knobs.faultFor), () => {
          if (!this.#isOver) startAgain(machine);
        });
      });
    };
  }

  /** Blocks the event loop repeatedly, with a little work in between. */
  #block(machine: SimMachine): () => void {
    const { process } = machine;
    const { scheduler } = this.#world;
    let isOver = false;
    const blocked = (): void => {
      // Also stop when the storm ends, since the returned function is not called then.
      if (isOver || this.#isOver || machine.process !== process || !process!.isAlive || process!.isPaused)
        return;
      machine.pause();
      scheduler.after(this.#random.below(this.#random.pick([30, 200, 600])), () => {
        if (machine.process !== process || !process!.isPaused) return;
        machine.resume();
        scheduler.after(this.#random.below(20), blocked);
      });
    };
    blocked();
    return () => {
      isOver = true;
    };
  }

  /** Blocks one process with a long command, as a read does, or all of them, as a write does. */
  #longCommand(victim: SimMachine): () => void {
    const all = this.#random.chance(0.5) ? [victim] : this.#world.machines;
    const ends = all
      .filter(({ process }) => process?.isAlive === true && !process.isPaused)
      .map((machine) => {
        const end = resumeMachine(machine);
        machine.beginLongCommand();
        return end;
      });
    // Each member needs a different time for the same command.
    return () => {
      for (const end of ends)
        this.#world.scheduler.after(this.#random.below(this.#random.pick([1, 2_000])), end);
    };
  }

  #part(machine: SimMachine): (() => void) | undefined {
    const { network, machines } = this.#world;
    if (machines.length < 2) return undefined;
    const ids = machines.map(({ id }) => id);
    const cuts = cutsOf(this.#random.pick(partitionShapes), ids, this.#random, machine.id);
    network.cut(cuts);
    return () => network.heal(cuts);
  }

  #halfOpen(machine: SimMachine): void {
    const to = this.#other(machine);
    if (to !== undefined) this.#world.network.halfOpen(machine.id, to);
  }

  #slowLink(): (() => void) | undefined {
    const { network, machines } = this.#world;
    const from = this.#random.pick(machines);
    const to = this.#other(from);
    if (to === undefined) return undefined;
    network.slow(from.id, to, this.#random.below(500), this.#random.pick([1, 100, 10_000]));
    return () => network.heal([[from.id, to]]);
  }

  #other(machine: SimMachine): string | undefined {
    const others = this.#world.machines.filter((other) => other !== machine);
    return others.length > 0 ? this.#random.pick(others).id : undefined;
  }
}

/** The faults that end a process or its leadership. */
const interruptions: ReadonlySet<StormFault> = new Set([
  "crash",
  "machine off",
  "pause",
  "transfer",
  "clean restart",
]);

const needsProcess: ReadonlySet<MachineFault> = new Set([
  "crash",
  "machine off",
  "pause",
  "suspend",
  "sleep",
  "block",
  "long command",
]);

function startAgain(machine: SimMachine): void {
  if (!machine.isUp) machine.start();
}

/** Returns a function that resumes the currently paused process, but not a later one. */
function resumeMachine(machine: SimMachine): () => void {
  const { process } = machine;
  return () => {
    if (machine.process === process && process!.isPaused) machine.resume();
  };
}
