import type { SimMachine } from "../machine/machine.ts";
import type { Prng } from "../prng.ts";
import type { SimDisk } from "./disk.ts";

export const diskFaults = [
  "sync error",
  "short write",
  "read error",
  "full disk",
  "read-only disk",
  "passing error",
] as const;

export type DiskFaultKind = (typeof diskFaults)[number];

/** The maximum free space of an almost full disk. */
const roomBytesMax = 300_000;

/** Makes a disk fail, immediately or soon, and either once or permanently. */
export function injectDiskFault(
  kind: DiskFaultKind,
  machine: SimMachine,
  random: Prng,
  disk: SimDisk = machine.disk,
): void {
  // A transient error needs neither a repair nor a restart.
  machine.hasDiskFault = kind !== "passing error";
  const nth = 1 + random.below(6);
  switch (kind) {
    case "sync error": {
      // Even if later syncs succeed, the data of the failed one is lost.
      const times = random.pick([1, 1, Number.POSITIVE_INFINITY]);
      disk.inject({ call: random.pick(["sync", "sync", "syncDirectory"]), nth, times, code: "EIO" });
      break;
    }
    case "short write":
      disk.inject({
        call: "write",
        nth,
        afterBytes: random.below(5_000),
        code: random.pick(["EIO", "ENOSPC"]),
      });
      break;
    case "read error":
      corruptReads(disk, nth, random);
      break;
    case "full disk":
      disk.capacityBytes = disk.usedBytes + random.below(roomBytesMax);
      disk.copiesOnWrite = random.chance(0.5);
      disk.isOutOfInodes = random.chance(0.2);
      break;
    case "read-only disk":
      disk.isReadOnly = true;
      break;
    case "passing error":
      passSoon(disk, nth, random);
      // A snapshot from the leader is not retried locally: the leader must send it again.
      if (nth <= 3) disk.inject({ call: "write", path: "received.partial", code: "EIO" });
  }
}

/** Fails reads of any file, or only of snapshots, which are read when they are sent. */
function corruptReads(disk: SimDisk, nth: number, random: Prng): void {
  const times = random.pick([1, 1, Number.POSITIVE_INFINITY]);
  if (random.chance(0.5)) disk.inject({ call: "read", nth, times, code: "EIO" });
  else
    disk.inject({
      call: random.pick(["open", "read"]),
      path: ".snapshot",
      times: Number.POSITIVE_INFINITY,
      code: "EIO",
    });
}

/**
 * Fails consecutive calls with a transient error, such as too many open files or no memory. File syncs are
 * never affected.
 */
function passSoon(disk: SimDisk, nth: number, random: Prng): void {
  const call = random.pick(["open", "write", "rename", "remove", "list", "read", "syncDirectory"] as const);
  const code = random.pick(["EMFILE", "ENFILE", "ENOMEM", "EINTR", "EAGAIN"]);
  const isDone = code === "EINTR" && nth % 2 === 0;
  disk.inject({ call, nth, times: random.pick([1, 3, 12]), code, isDone, afterBytes: random.below(5_000) });
}

/** Frees disk space, as if other files had been deleted. */
export function makeRoom(machine: SimMachine): void {
  machine.disk.capacityBytes = Number.POSITIVE_INFINITY;
  machine.disk.isOutOfInodes = false;
}

/**
 * Repairs the disk and restarts the process, as an operator has to, since a node never retries a failed
 * write.
 */
export function repairDisk(machine: SimMachine): void {
  if (!machine.hasDiskFault) return;
  if (machine.isUp) machine.crash("process", { isMachineOn: true });
  makeRoom(machine);
  machine.disk.isReadOnly = false;
  machine.hasDiskFault = false;
  machine.start();
}
