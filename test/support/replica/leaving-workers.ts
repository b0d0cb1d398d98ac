import assert from "node:assert/strict";
import { stateHash } from "../../../src/engine/snapshot/state-hash.ts";
import { until } from "../until.ts";
import type { ClusterRun } from "./cluster-run.ts";
import type { DurableRun } from "./durable-run.ts";

/** Starts a cluster, and returns its members with the leader first. */
export async function startAtVersion(
  cluster: ClusterRun,
  members: readonly string[],
  version: number,
): Promise<DurableRun[]> {
  for (const id of members) cluster.engineVersions.set(id, version);
  for (const id of members) await cluster.startNode(id);
  await until(() => [...cluster.nodes.values()].every(({ engine }) => engine.version === version));
  const leader = await cluster.leader();
  cluster.delays = () => [3];
  return [leader, ...members.filter((id) => id !== leader)].map((id) => cluster.nodes.get(id)!);
}

/**
 * Blocks a worker at each of `workers`, and disconnects them while the writes of `pusher` are being committed. Calls
 * `onLeft` at that moment.
 */
export async function leaveDuring(
  cluster: ClusterRun,
  workers: readonly DurableRun[],
  wait: string,
  pusher: DurableRun,
  writes: readonly string[],
  onLeft?: () => Promise<unknown>,
): Promise<void> {
  const nodes = [...cluster.nodes.values()];
  const producer = pusher.client();
  await producer.call("FLUSHALL");
  const clients = workers.map((node) => node.client());
  for (const [i, client] of clients.entries()) {
    void client.call(...wait.split(" "));
    await until(() => nodes.every(({ engine }) => engine.waiters.count > i));
  }
  const written = Promise.all(writes.map((line) => producer.call(...line.split(" "))));
  // A member logs a disconnect after the writes that it has already accepted.
  const leader = cluster.nodes.get(await cluster.leader())!.durable.member;
  const { lastIndex } = leader.status;
  if (nodes.length > 1) await until(() => leader.status.lastIndex > lastIndex, 1);
  for (const [i, client] of clients.entries()) {
    client.isGone = true;
    workers[i]!.durable.member.waiting.leave(client);
  }
  await Promise.all([written, onLeft?.()]);
  const running = [...cluster.nodes.values()];
  await until(() => cluster.isAtRest && running.every(({ engine }) => engine.waiters.count === 0));
  await cluster.settled();
  assert.equal(new Set(running.map(({ engine }) => stateHash(engine))).size, 1);
}
