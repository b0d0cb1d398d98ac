import type { DiskCall } from "../../../src/platform/disk/disk.ts";
import { type Delay, drawMs } from "../../chance.ts";
import { stopKinds } from "../../disk/crash.ts";
import { type DiskFaultKind, diskFaults, injectDiskFault, repairDisk } from "../../disk/disk-faults.ts";
import { cutsOf, partitionShapes } from "../../network/partition.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { Prng } from "../../prng.ts";
import { FaultCounts } from "../../world/fault-counts.ts";
import type { StormFault } from "../../world/knobs.ts";
import type { SimWorld } from "../../world/world.ts";
import type { Host } from "./host.ts";
import type { HostProcess } from "./host-process.ts";
import type { HostedNode } from "./hosted-node.ts";
import { operationSteps } from "./steps.ts";

export const hostFaults: readonly StormFault[] = [
  "crash",
  "machine off",
  "clean restart",
  "pause",
  "partition",
  ...diskFaults,
];

/** The faults that every step must get. Each of the disk errors hits one of the next writes. */
const stepFaults: Readonly<Record<string, readonly StormFault[]>> = {
  crash: ["crash", "machine off"],
  partition: ["partition"],
  "disk error": ["sync error", "short write", "read-only disk"],
};

/** Every combination of a fault and a step, such as "crash at drain promotion". */
export const stepFaultNames: readonly string[] = operationSteps.flatMap((step) =>
  Object.keys(stepFaults).map((fault) => `${fault} at ${step}`),
);

/** Durations below and above the election timeout, and above the time after which a machine counts as down. */
const durationsMs = [5, 50, 300, 300, 1_200, 1_200, 4_000, 9_000];

/** Injects faults into hosts, at random times and at the steps of operations. Each ends on its own. */
export class HostFaults {
  /** How often each of `stepFaultNames` was injected. */
  readonly aimed: FaultCounts = new FaultCounts();
  readonly #world: SimWorld;
  readonly #sockets: SimSockets;
  readonly #hosts: readonly Host[];
  readonly #kinds: readonly StormFault[];
  readonly #random: Prng;
  /** The functions that end the current faults. */
  readonly #repairs = new Set<() => void>();
  #isActive = false;
  /** Whether `aimAtMergeTarget` has chosen the current merge. */
  #missesMerge = false;
  /** If not empty, only these of `stepFaultNames` are injected, each once, and the faults of `aimAtMergeTarget`. */
  #aims: readonly string[] = [];

  constructor(world: SimWorld, sockets: SimSockets, hosts: readonly Host[], kinds: readonly StormFault[]) {
    this.#world = world;
    this.#sockets = sockets;
    this.#hosts = hosts;
    this.#kinds = kinds;
    this.#random = world.fork();
  }

  begin(every: Delay, aims: readonly string[] = []): void {
    this.#isActive = this.#kinds.length > 0;
    this.#aims = aims;
    if (aims.length > 0) return;
    this.#world.scheduler.after(drawMs(this.#random, every), () => {
      if (!this.#isActive) return;
      this.aim(this.#random.pick(this.#hosts), 1);
      this.begin(every);
    });
  }

  /** Ends all faults, and injects no more. */
  end(): void {
    this.#isActive = false;
    this.#sockets.isCalm = true;
    for (const repair of [...this.#repairs]) repair();
  }

  /** With this probability, injects a fault into a host after the current event. A few hit all hosts. */
  aim(host: Host, chance: number): void {
    const random = this.#random;
    if (!this.#isDue(chance)) return;
    this.#world.scheduler.after(0, () => {
      const processFaults = this.#kinds.filter((kind) => !isDiskFault(kind));
      const kind = random.pick(processFaults.length > 0 && random.chance(0.5) ? processFaults : this.#kinds);
      for (const victim of random.chance(0.1) ? this.#hosts : [host]) this.#inject(kind, victim);
    });
  }

  /** With this probability, or if it is among the aims, injects a fault into the process that has reached a step. */
  aimAtStep(step: string, host: Host, process: HostProcess, chance: number): void {
    const isDue = this.#isDue(chance);
    const isWanted = (name: string): boolean =>
      isDue || (this.#aims.includes(name) && this.aimed.all.every(([done]) => done !== name));
    const choices = Object.entries(stepFaults)
      .flatMap(([fault, kinds]) => kinds.map((kind) => ({ kind, name: `${fault} at ${step}` })))
      .filter(({ kind, name }) => this.#kinds.includes(kind) && isWanted(name));
    if (choices.length === 0) {
      this.aim(host, chance);
      return;
    }
    const { kind, name } = this.#random.pick(choices);
    this.#world.scheduler.after(0, () => {
      if (process.isAlive && this.#inject(kind, host, process)) this.aimed.count(name);
    });
  }

  /** Like `aim`, but often pauses the supervisor, so that its new member joins without the controller's knowledge. */
  aimAtJoin(host: Host, chance: number): void {
    this.aim(host, chance / 3);
    this.pause(host, host.service!.process, chance);
  }

  /** With this probability, pauses one process. */
  pause(host: Host, process: HostProcess, chance: number): void {
    if (!this.#kinds.includes("pause") || !this.#isDue(chance)) return;
    process.after(0, () => this.#inject("pause", host, process));
  }

  /**
   * In half of the merges, makes the first member of the target miss the handover: it crashes before, and the others pause
   * afterwards, so that it restarts without a leader.
   */
  aimAtMergeTarget(step: string, [first, ...others]: readonly HostedNode[]): void {
    const inject = (kind: StormFault, { host, shard }: HostedNode): void => {
      const process = host.childOf(shard)?.process;
      if (this.#kinds.includes(kind))
        this.#world.scheduler.after(0, () => process?.isAlive && this.#inject(kind, host, process));
    };
    if (step === "merge freeze") {
      this.#missesMerge = others.length > 1 && this.#random.chance(0.5);
      if (this.#missesMerge) inject("crash", first!);
    } else if (step === "merge release" && this.#missesMerge)
      for (const node of others) inject("pause", node);
  }

  /** With this probability, fails the disk call that a supervisor is beginning. It must recover without a restart. */
  failCall(host: Host, call: DiskCall, path: string, chance: number): void {
    if (!this.#kinds.includes("passing error") || !this.#isDue(chance)) return;
    // A failed sync needs a remount. ENFILE comes from opening the directory.
    if (call === "sync") return;
    const code = call === "syncDirectory" ? "ENFILE" : this.#random.pick(["ENFILE", "EIO"]);
    this.#world.trace.note(`the supervisor of ${host.id} fails to ${call} ${path}`);
    this.#world.faults.count("supervisor disk error");
    host.service!.process.platform.disk.inject({ call, code, times: this.#random.pick([1, 1, 3]) });
  }

  #isDue(chance: number): boolean {
    return this.#isActive && this.#aims.length === 0 && this.#random.chance(chance);
  }

  /** Returns false if the host cannot get a fault now. */
  #inject(kind: StormFault, host: Host, victim?: HostProcess): boolean {
    const random = this.#random;
    const { machine, processes } = host;
    // A failed disk is remounted before anything restarts: see `SimMachine.crash`.
    if (!this.#isActive || processes.length === 0 || machine.hasDiskFault) return false;
    const process = victim ?? random.pick(processes);
    const child = host.children.find((one) => one.process === process);
    this.#world.faults.count(kind);
    this.#world.trace.note(`${kind} at ${host.id}, ${child ? `shard ${child.shard}` : "supervisor"}`);
    if (isDiskFault(kind)) {
      injectDiskFault(kind, machine, random, process.platform.disk);
      this.#repairLater(() => repairDisk(machine));
    } else if (kind === "machine off") {
      machine.crash(random.pick(stopKinds), { isMachineOn: false });
      this.#repairLater(() => machine.start());
    } else if (kind === "pause") {
      process.pause();
      this.#repairLater(() => {
        machine.resumedMs = this.#world.scheduler.nowMs;
        process.resume();
      });
    } else if (kind === "partition") {
      const cuts = cutsOf(
        random.pick(partitionShapes),
        this.#hosts.map(({ id }) => id),
        random,
        host.id,
      );
      this.#sockets.cut(cuts);
      this.#repairLater(() => this.#sockets.heal(cuts));
    } else if (kind === "clean restart") host.restartService();
    else if (child === undefined) host.killSupervisor();
    else child.signal("SIGKILL");
    return true;
  }

  #repairLater(task: () => void): void {
    const repair = (): void => {
      if (this.#repairs.delete(repair)) task();
    };
    this.#repairs.add(repair);
    // With a fault at every step, long ones would overlap until no shard has a majority.
    const durations = this.#aims.length > 0 ? durationsMs.slice(1, -3) : durationsMs;
    this.#world.scheduler.after(this.#random.pick(durations), repair);
  }
}

function isDiskFault(kind: StormFault): kind is DiskFaultKind {
  return (diskFaults as readonly string[]).includes(kind);
}
