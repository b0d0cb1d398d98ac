import type { Engine } from "../../src/engine/engine.ts";
import { SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import type { RestingMember } from "../run/at-rest.ts";
import type { Knobs } from "../world/knobs.ts";
import { SimWorld } from "../world/world.ts";
import { type Flags, ShardNode } from "./node.ts";

/** The time in which a new node starts, elects itself and becomes idle. */
const startMs = 5_000;

export function restingNode({ machine, running, member }: ShardNode): RestingMember {
  return {
    process: machine.process!,
    server: running!.server,
    engine: member!.deadlines as Engine,
    roots: [],
  };
}

/** Starts a whole node as the only member in a separate world, and lets it become idle. */
export async function startNewNode(knobs: Knobs, flags: Flags): Promise<RestingMember> {
  const world = new SimWorld(new Prng(1), knobs);
  const sockets = new SimSockets(world.scheduler, world.fork());
  sockets.isCalm = true;
  const failed = (text: string): never => {
    throw new Error(text);
  };
  const node = new ShardNode(1, 0, {
    world,
    sockets,
    flags: { ...flags, "write-quorum": "1" },
    started() {},
    failed,
  });
  world.scheduler.after(0, () => node.enter({ cluster: `${node.id}=${node.peer}` }));
  await world.scheduler.run(startMs);
  return restingNode(node);
}
