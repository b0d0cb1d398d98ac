import assert from "node:assert/strict";
import { formatAddress } from "../../src/base/address.ts";
import { keySlot } from "../../src/protocol/key-slot.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import type { RequestArgument } from "../../src/protocol/request-encoder.ts";
import { ownerOf } from "../../src/protocol/shard-map.ts";
import { type Ending, runKvorum } from "./command-line.ts";
import type { ShardedCluster } from "./shards.ts";
import { until } from "./until.ts";

/** Runs a `kvorum` command against the member `id`. */
export function runAt(cluster: ShardedCluster, id: string, ...args: readonly string[]): Promise<Ending> {
  return runKvorum([...args, "-c", formatAddress(cluster.addressOf(id))]);
}

/** Asserts that a command has succeeded, and returns its output. */
export function outputOf({ code, stdout, stderr }: Ending): string {
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** Executes one command at the member `id`. */
export async function callAt(
  cluster: ShardedCluster,
  id: string,
  ...words: readonly RequestArgument[]
): Promise<Reply> {
  const client = await cluster.client(id);
  return client.call(...words).finally(() => client.socket.destroy());
}

/** Executes a command whose first argument is a key at the leader of the key's shard. */
export async function callOwner(
  cluster: ShardedCluster,
  name: string,
  key: string,
  ...rest: readonly RequestArgument[]
): Promise<Reply> {
  const { shard } = ownerOf(await cluster.map(), keySlot(Buffer.from(key)))!;
  return callAt(cluster, await cluster.leaderOf(shard), name, key, ...rest);
}

/** Waits until all members have deleted the keys of other shards, and have stored the addresses of all shards. */
export async function untilSettled(cluster: ShardedCluster): Promise<void> {
  const { length } = await cluster.map();
  await until(() =>
    [...cluster.nodes.values()].every(({ replica }) => {
      const { ownership, locations } = replica.store.shard;
      return (
        ownership.sweepAt === undefined &&
        locations.filter(({ members }) => members.length > 0).length === length
      );
    }),
  );
}
