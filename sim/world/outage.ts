import { crashKinds } from "../disk/crash.ts";
import type { SimWorld } from "./world.ts";

/**
 * Deprives the cluster of its quorum: all machines but one are paused or turned off, or no two can reach each
 * other. Returns the function that ends the outage.
 */
export function beginOutage(world: SimWorld): () => void {
  const { machines, network } = world;
  const random = world.fork();
  const survivor = random.pick(machines);
  const victims = machines.filter(
    (machine) => machine.isUp && (machine !== survivor || machines.length === 1),
  );
  const kind = random.pick(["pause", "power failure", "partition"]);
  world.faults.count(`outage by ${kind}`);
  world.trace.note(`an outage begins: ${kind}`);
  if (kind === "partition") {
    const ids = machines.map(({ id }) => id);
    network.cut(ids.flatMap((from) => ids.filter((to) => to !== from).map((to) => [from, to] as const)));
    return () => network.healAll();
  }
  for (const machine of victims) {
    if (kind === "pause") machine.pause();
    else machine.crash(random.pick(crashKinds), { isMachineOn: false });
  }
  return () => {
    for (const machine of victims) {
      if (!machine.isUp) machine.start();
      else if (machine.process!.isPaused) machine.resume();
    }
  };
}
