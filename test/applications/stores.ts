import type { TestOptions } from "node:test";
import type { Address } from "../../src/base/address.ts";
import { killAsLeader } from "../support/clients/leader.ts";
import { Cluster } from "../support/cluster.ts";
import { redis, startRedis } from "../support/redis-server.ts";

/** The address of an application's store. */
export interface Store {
  /** The address that users would configure instead of the Redis address. */
  readonly address: Address;
  /** The addresses of all members of the store. */
  readonly addresses: readonly Address[];
  /** Kills the leader with SIGKILL, if there is one. */
  loseLeader(): Promise<void>;
}

export function urlOf({ host, port }: Address): string {
  return `redis://${host}:${port}`;
}

const ids = ["n1", "n2", "n3"];
/** On a busy machine, starting the members takes most of this time. */
const timeout = 120_000;

/** A program that was written for Redis. */
export type Application = (store: Store) => Promise<void>;

interface Lender {
  readonly where: string;
  /** Options for the test that uses the store. */
  readonly options: TestOptions;
  /** Starts a store, runs the program with it, and stops the store. */
  lend(program: Application): Promise<void>;
}

/** Three durable members that lose their leader. */
export const threeMembers: Lender = {
  where: "on three members",
  options: { timeout },
  async lend(program) {
    // Applications expect what Redis does on a busy machine: it replies late, and never times out.
    await using cluster = await Cluster.startWith(["--write-timeout", "60000"], ...ids);
    // The program starts only when the store is up, that is, when each member has connected to the leader.
    for (const id of ids) await cluster.call(id, "DEL", "absent");
    const leader = await cluster.leader("n1");
    const survivors = ids.filter((id) => id !== leader);
    const addresses = survivors.map((id) => cluster.addressOf(id));
    await program({
      address: addresses[0]!,
      addresses,
      loseLeader: () => killAsLeader(cluster, leader),
    });
  },
};

/** A real Redis, and kvorum. */
export const stores: readonly Lender[] = [
  {
    where: "on Redis",
    options: { ...redis, timeout },
    async lend(program) {
      await using server = await startRedis();
      const address = { host: "127.0.0.1", port: server.port };
      await program({ address, addresses: [address, address], loseLeader: async () => {} });
    },
  },
  threeMembers,
];
