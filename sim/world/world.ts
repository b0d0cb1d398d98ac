import { type Program, SimMachine } from "../machine/machine.ts";
import { SimNetwork } from "../network/network.ts";
import { Prng } from "../prng.ts";
import { FaultCounts } from "./fault-counts.ts";
import type { Knobs } from "./knobs.ts";
import { Scheduler } from "./scheduler.ts";
import { Trace } from "./trace.ts";

/** The environment of one run, derived from its seed: time, network, machines, trace and fault counts. */
export class SimWorld {
  readonly random: Prng;
  readonly knobs: Knobs;
  readonly trace: Trace = new Trace();
  readonly faults: FaultCounts = new FaultCounts();
  readonly scheduler: Scheduler = new Scheduler(this.trace);
  readonly network: SimNetwork;
  /** The machines, in the order in which they were added. */
  readonly machines: SimMachine[] = [];
  /** Returns the machines whose nodes are currently known to be leaders. Faults hit them more often. */
  leading: () => readonly SimMachine[] = () => [];
  /** Injects a fault into a machine that is in the middle of a sliced write. Does nothing outside a storm. */
  interrupt: (machine: SimMachine) => void = () => {};

  constructor(random: Prng, knobs: Knobs) {
    this.random = random;
    this.knobs = knobs;
    const { scheduler, trace, faults } = this;
    this.network = new SimNetwork(scheduler, this.fork(), trace, faults, knobs.network);
  }

  /** Adds a machine with an empty disk and no running process. */
  add(id: string, program: Program): SimMachine {
    const machine = new SimMachine(this, id, program);
    this.machines.push(machine);
    return machine;
  }

  /** Returns an independent generator, so that one component's random draws do not affect the others. */
  fork(): Prng {
    return new Prng(this.random.uint32());
  }
}
