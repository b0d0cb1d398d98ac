import { crashKinds } from "../../disk/crash.ts";
import type { Cut } from "../../network/partition.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { Prng } from "../../prng.ts";
import type { ShardNode } from "../node.ts";

interface FailoverParts {
  readonly victim: ShardNode;
  /** The members of the victim's shard, and those that forward to them. */
  readonly members: readonly ShardNode[];
  readonly senders: readonly ShardNode[];
  readonly sockets: SimSockets;
  readonly random: Prng;
}

/** A fault after which a shard serves again well within the write timeout. */
export interface Failover {
  readonly name: string;
  /** The longest duration. Above the write timeout, senders must use another member. */
  readonly msMax: number;
  /** Starts the fault, and returns the function that ends it. */
  begin(parts: FailoverParts): (() => void) | Promise<() => void>;
}

export const failovers: readonly Failover[] = [
  partition("lost replies", (victim, sender) => [victim, sender]),
  partition("delayed requests", (victim, sender) => [sender, victim]),
  {
    name: "crash of a member",
    msMax: 6_000,
    begin({ victim, random }) {
      victim.crash(random.pick(crashKinds));
      return () => victim.restart();
    },
  },
  {
    name: "clean restart",
    msMax: 500,
    async begin({ victim }) {
      await victim.stop();
      return () => victim.restart();
    },
  },
  {
    name: "pause of a member",
    msMax: 6_000,
    begin({ victim: { machine } }) {
      machine.pause();
      return () => machine.resume();
    },
  },
  {
    name: "crash of all members",
    msMax: 500,
    begin({ members, random }) {
      for (const node of members) node.crash(random.pick(crashKinds));
      return () => {
        for (const node of members) node.restart();
      };
    },
  },
];

function partition(name: string, cutOf: (victim: string, sender: string) => Cut): Failover {
  return {
    name,
    msMax: 6_000,
    begin({ victim, senders, sockets }) {
      const cuts = senders.map(({ id }) => cutOf(victim.id, id));
      sockets.cut(cuts);
      return () => sockets.heal(cuts);
    },
  };
}
