import type { Cut } from "../network/partition.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { ShardNode } from "../shards/node.ts";

/** A fault that keeps a member from completing writes, although its process runs and gets no error. */
export interface Stall {
  readonly name: string;
  /** Whether the member also stops acknowledging the entries of others. */
  readonly affectsQuorum: boolean;
  /** Whether the fault needs a shard of several members. */
  readonly needsPeers: boolean;
  /** Starts the fault, and returns the function that ends it. */
  begin(node: ShardNode, others: readonly ShardNode[], sockets: SimSockets): () => void;
}

export const stalls: readonly Stall[] = [
  {
    name: "hung disk",
    affectsQuorum: true,
    needsPeers: false,
    begin: ({ machine }) => machine.pace.hang(() => true),
  },
  {
    // The backpressure of a snapshot whose file cannot be written.
    name: "held writes",
    affectsQuorum: false,
    needsPeers: false,
    begin({ member }) {
      member!.hold(true);
      return () => member!.hold(false);
    },
  },
  {
    // A restarted member stores new entries, but cannot read the older ones that it has to apply first.
    name: "hung replay",
    affectsQuorum: false,
    needsPeers: true,
    begin(node) {
      node.crash("process");
      node.restart();
      return node.machine.pace.hang((call) => call === "read" && node.member !== undefined);
    },
  },
  partition("no output", (node, other) => [node, other]),
  partition("no input", (node, other) => [other, node]),
];

function partition(name: string, cutOf: (node: string, other: string) => Cut): Stall {
  return {
    name,
    affectsQuorum: true,
    needsPeers: true,
    begin(node, others, sockets) {
      const cuts = others.map(({ id }) => cutOf(node.id, id));
      sockets.cut(cuts);
      return () => sockets.heal(cuts);
    },
  };
}
