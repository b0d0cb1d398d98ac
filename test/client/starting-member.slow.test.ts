import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { BadServer } from "../support/clients/bad-server.ts";
import { Cluster } from "../support/cluster.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";
import { FaultProxy } from "./fault-proxy.ts";

/** A handshake that waits outlasts every operation, so an operation succeeds only if it does not wait too. */
const patient = { connectTimeout: 600_000, silence: 600_000, timeout: 30_000 };

test("a seed that answers a login with a transient error, or not at all, is skipped", async () => {
  await using node = await LiveServer.start();
  for (const reply of [
    "-LOADING wait",
    "-CLUSTERDOWN wait",
    "-TRYAGAIN wait",
    new Promise<never>(() => {}),
  ]) {
    await using starting = await BadServer.start(() => reply);
    await using client = new KvClient([starting.address, `127.0.0.1:${node.port}`], patient);
    await Promise.all([client.get("a"), client.get("a"), client.set("a", 1), client.connect()]);
  }
});

test("a known member whose logins wait gets no operations until it has answered", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  const proxies = new Map<string, FaultProxy>();
  try {
    for (const id of ids)
      proxies.set(
        cluster.clientsOf(id),
        await FaultProxy.before(cluster.addressOf(id).port, cluster.hostOf(id)),
      );
    const translateAddress = (address: string): string => proxies.get(address)!.address;
    const seeds = [...proxies.values()].map(({ address }) => address);
    await using client = new KvClient(seeds, { ...patient, translateAddress, readFrom: "round-robin" });
    const open = new Map(seeds.map((address) => [address, 0]));
    client.on("connect", ({ address }) => open.set(address, open.get(address)! + 1));
    client.on("disconnect", ({ address }) => open.set(address, open.get(address)! - 1));
    let count = 0;
    const work = async (): Promise<void> => {
      assert.equal(await client.increment("n"), ++count);
      await Promise.all(ids.map(() => client.get("n")));
    };
    for (const proxy of proxies.values()) {
      await until(() => work().then(() => [...open.values()].every((number) => number > 0)));
      proxy.begin("kill");
      proxy.begin("hold");
      await work();
      await using news = client.subscribe("news");
      await news.ready;
      proxy.begin("none");
    }
  } finally {
    for (const proxy of proxies.values()) await proxy[Symbol.asyncDispose]();
  }
});
