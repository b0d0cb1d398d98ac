import { assert } from "../../src/base/assert.ts";
import type { Peers } from "../../src/peers/contract.ts";
import { BusyDetector } from "../../src/peers/liveness/busy-detector.ts";
import type { Clock } from "../../src/platform/clock.ts";
import type { Disk } from "../../src/platform/disk/disk.ts";
import { tickMs } from "../../src/replica/tick.ts";
import { type CrashKind, stopKinds } from "../disk/crash.ts";
import { SimDisk } from "../disk/disk.ts";
import { Prng } from "../prng.ts";
import type { SimWorld } from "../world/world.ts";
import { SimClock } from "./clock.ts";
import { DiskPace } from "./disk-pace.ts";
import { MachineTime } from "./machine-time.ts";
import { SimProcess } from "./process.ts";

/** The simulated implementations of the production interfaces for one process. */
export interface Platform {
  readonly process: SimProcess;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly peers: Peers;
  readonly random: Prng;
}

/**
 * The program of a machine, called at each process start. The returned function notifies observers after the
 * process has died. It must not run any code of the process itself.
 */
export type Program = (platform: Platform) => () => void;

/** Wall time at which runs begin. */
export const epochMs: number = Date.UTC(2030, 0, 1);

/** The time after which a long command counts as hung. */
const commandMsMax = 6_000;

/** A node's machine: its clocks and its disk, which outlive the processes on it. */
export class SimMachine {
  readonly id: string;
  readonly time: MachineTime;
  readonly pace: DiskPace;
  disk: SimDisk;
  process: SimProcess | undefined;
  /** Called just before a process starts, which is the last chance to swap the disk. */
  beforeStart: () => void = () => {};
  /**
   * Whether the disk is failing or has failed since the process started. Neither is trusted until both are
   * repaired.
   */
  hasDiskFault = false;
  /** The true time at which the last pause ended. */
  resumedMs = 0;
  readonly #world: SimWorld;
  readonly #random: Prng;
  readonly #program: Program;
  /** Changes when a long command begins or ends. */
  #command = 0;
  #died: () => void = () => {};

  constructor(world: SimWorld, id: string, program: Program) {
    const { skewMsMax, driftMax, disk } = world.knobs;
    this.id = id;
    this.#world = world;
    this.#program = program;
    this.#random = world.fork();
    const wallMs = epochMs + this.#upTo(skewMsMax);
    this.time = new MachineTime(world.scheduler, { wallMs, rate: 1 + this.#upTo(driftMax) });
    this.pace = new DiskPace(world.fork(), disk);
    this.disk = new SimDisk({ seed: this.#random.uint32(), turns: this.pace });
  }

  get isUp(): boolean {
    return this.process?.isAlive === true;
  }

  /** Starts a new process. */
  start(): void {
    assert(!this.isUp, "one process a node");
    this.beforeStart();
    const { scheduler, network, knobs, trace } = this.#world;
    const process = new SimProcess(this.id, scheduler, this.#fork());
    const clock = new SimClock(process, this.time, this.#fork(), knobs.clock);
    this.process = process;
    this.pace.process = process;
    trace.note(`${this.id} starts`);
    const peers = network.join(process);
    this.#died = this.#program({ process, clock, disk: this.disk, peers, random: this.#fork() });
  }

  /**
   * Kills the process, leaving on the disk what this kind of crash would. A failed disk is remounted on
   * repair: after a failed sync, the page cache shows data that no later sync persists, which a new process
   * could not detect.
   */
  crash(kind: CrashKind, { isMachineOn }: { isMachineOn: boolean }): void {
    assert(this.process?.isAlive === true, "who is dead does not die");
    this.#world.trace.note(`${this.id} crashes: ${kind}${isMachineOn ? "" : ", machine off"}`);
    if (this.process.isPaused) this.resume();
    this.process.kill();
    const isRemounted = this.hasDiskFault && kind === "process";
    this.disk = this.disk.crash(isRemounted ? this.#random.pick(stopKinds) : kind);
    this.#world.network.left(this.id, { isMachineOn });
    this.#died();
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    assert(!this.isUp, "a disk that is in use is not taken away");
    this.disk = new SimDisk({ seed: this.#random.uint32(), turns: this.pace });
  }

  /** Returns a copy of another machine's disk for use in this one. */
  copyOf(other: SimMachine): SimDisk {
    return other.disk.fork(this.pace);
  }

  pause(): void {
    this.#world.trace.note(`${this.id} is paused`);
    this.process!.pause();
  }

  /** Pauses the process until `resume`, except for its liveness thread, which reports that it is busy. */
  beginLongCommand(): void {
    const { scheduler, network, knobs, trace } = this.#world;
    const process = this.process!;
    const command = ++this.#command;
    const detector = new BusyDetector();
    const look = (): void => {
      if (this.#command !== command || !process.isAlive) return;
      // The limit is lower than in production, so that runs reach it.
      if (detector.isBusy({ ticks: 0, command, commandMsMax }, scheduler.nowMs)) network.sendBusy(this.id);
      scheduler.after(knobs.raft.heartbeatTicks * tickMs, look);
    };
    trace.note(`${this.id} begins a long command`);
    process.pause();
    look();
  }

  /** Pauses the process and stops the clocks, as when a virtual machine is suspended. */
  suspend(): void {
    this.#world.trace.note(`${this.id} is suspended`);
    this.process!.pause();
    this.time.stop();
  }

  /** Puts the machine to sleep: its monotonic clock stops, and its wall clock keeps running. */
  sleep(): void {
    this.#world.trace.note(`${this.id} sleeps`);
    this.process!.pause();
    this.time.sleep();
  }

  resume(): void {
    this.#world.trace.note(`${this.id} goes on`);
    this.#command++;
    this.resumedMs = this.#world.scheduler.nowMs;
    this.time.resume();
    this.process!.resume();
  }

  #fork(): Prng {
    return new Prng(this.#random.uint32());
  }

  /** Returns a random number between -max and max. */
  #upTo(max: number): number {
    return (2 * (this.#random.uint32() / 2 ** 32) - 1) * max;
  }
}
