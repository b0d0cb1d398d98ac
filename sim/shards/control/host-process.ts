import type { Platform } from "../../../src/platform/platform.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { SimClock } from "../../machine/clock.ts";
import { DiskPace } from "../../machine/disk-pace.ts";
import type { SimMachine } from "../../machine/machine.ts";
import { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import { simulatedHost } from "../../run/node-server.ts";
import type { SimWorld } from "../../world/world.ts";

/** One of several processes on a machine. They share its clocks, its volume and its place in the network. */
export class HostProcess extends SimProcess {
  readonly platform: Platform & { readonly disk: SimDisk };
  readonly #sockets: SimSockets;

  constructor(machine: SimMachine, world: SimWorld, sockets: SimSockets) {
    super(machine.id, world.scheduler, world.fork());
    const pace = new DiskPace(world.fork(), world.knobs.disk);
    pace.process = this;
    this.#sockets = sockets;
    this.platform = {
      clock: new SimClock(this, machine.time, world.fork(), world.knobs.clock),
      disk: machine.disk.share(pace),
      net: sockets.netOf(this),
      dialer: sockets.dialerOf(this),
      process: simulatedHost,
      random: world.fork(),
    };
  }

  override kill(): void {
    if (!this.isAlive) return;
    super.kill();
    this.platform.disk.detach();
    this.#sockets.left(this);
  }
}
