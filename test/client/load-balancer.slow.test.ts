import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

const ids = ["n1", "n2", "n3"];
const options = ["--redirect", "moved"];

test("a client of a load balancer follows MOVED after all members have moved and the leader was killed", async (t) => {
  await using cluster = await Cluster.startWith(options, ...ids);
  const { port, host } = cluster.addressOf("n1");
  await using balancer = await FaultProxy.before(port, host);
  // Each client first meets a different member there, so one of them has met the final leader.
  const connectTo = async (id: string): Promise<KvClient> => {
    await cluster.leader(id);
    balancer.target = cluster.addressOf(id);
    const client = new KvClient(balancer.address, { timeout: 20_000 });
    t.after(() => client.destroy());
    await client.connect();
    return client;
  };
  const clients = [await connectTo("n1"), await connectTo("n2"), await connectTo("n3")];
  let count = 0;
  /** Makes the load balancer pass all connections to one member, and writes and reads through each client. */
  const useMember = async (id: string): Promise<void> => {
    balancer.target = cluster.addressOf(id);
    balancer.begin("kill");
    for (const client of clients) {
      assert.equal(await client.increment("n"), ++count);
      assert.equal(await client.get("n"), String(count));
    }
  };

  await Promise.all(ids.map((id) => cluster.kill(id)));
  cluster.move();
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, ...options);
  for (const id of ids)
    await until(async () => {
      const status = String(await cluster.call(id, "KVORUM", "STATUS"));
      return ids.every((other) => status.includes(cluster.clientsOf(other)));
    });
  const first = await cluster.leader("n1");
  await useMember(first);

  await cluster.kill(first);
  const survivors = ids.filter((id) => id !== first);
  const second = await cluster.leader(survivors[0]!, first);
  const follower = survivors.find((id) => id !== second)!;
  await cluster.leader(follower, first);
  for (const id of [follower, second, follower]) await useMember(id);
});
