import { type Clock, systemClock } from "./clock.ts";
import type { Disk } from "./disk/disk.ts";
import { systemDisk } from "./disk/disk-system.ts";
import type { Net } from "./net/net.ts";
import { type Dialer, systemDialer } from "./net/net-connect.ts";
import { systemNet } from "./net/net-system.ts";
import { type HostProcess, systemProcess } from "./process.ts";
import { type Random, systemRandom } from "./random.ts";

/** All operating system services that a node uses. An embedding program may replace any of them. */
export interface Platform {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly net: Net;
  readonly dialer: Dialer;
  readonly process: HostProcess;
  readonly random: Random;
}

export const systemPlatform: Platform = {
  clock: systemClock,
  disk: systemDisk,
  net: systemNet,
  dialer: systemDialer,
  process: systemProcess,
  random: systemRandom,
};
