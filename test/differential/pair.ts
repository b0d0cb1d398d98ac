import { startRedis8 } from "../support/redis-server.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import type { Pair } from "./compare.ts";
import type { Address } from "./link.ts";
import { System } from "./system.ts";

/** The addresses of both systems. A system without addresses is started here. */
export interface Sides {
  readonly reference?: readonly Address[] | undefined;
  readonly subject?: readonly Address[] | undefined;
  /** The data directory of the node that is started here. By default the node is in-memory. */
  readonly data?: string;
}

export interface OpenPair extends Pair, AsyncDisposable {
  /** The exit status and last output of the node that was started here, or "" while it runs. */
  lastWords(): string;
}

/** A real Redis and a kvorum node. Dispose of the pair to stop what was started for it. */
export async function openPair(sides: Sides = {}): Promise<OpenPair> {
  const redis =
    sides.reference === undefined ? await startRedis8("--enable-debug-command", "yes") : undefined;
  const node = sides.subject === undefined ? await SpawnedNode.startForLong(sides.data) : undefined;
  const reference = new System("reference", sides.reference ?? [loopback(redis!.port)]);
  const subject = new System("subject", sides.subject ?? [loopback(node!.port)]);
  return {
    reference,
    subject,
    lastWords: () => node?.lastWords() ?? "",
    async [Symbol.asyncDispose]() {
      reference.close();
      subject.close();
      await node?.[Symbol.asyncDispose]();
      await redis?.[Symbol.asyncDispose]();
    },
  };
}

function loopback(port: number): Address {
  return { host: "127.0.0.1", port };
}
