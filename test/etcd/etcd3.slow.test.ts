import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { endpoints, startMembers } from "../support/etcd/members.ts";

/** The npm package etcd3 with three members, of which the leader is killed. */

test("etcd3 keeps its watch, lock and election while the leader is killed", async () => {
  await using cluster = await startMembers();
  const leader = await cluster.leader("n1");
  const client = new Etcd3({ hosts: endpoints(cluster, leader).map((address) => `http://${address}`) });
  try {
    const watcher = await client.watch().prefix("w/").create();
    const received: string[] = [];
    const isComplete = new Promise<void>((resolve) => {
      watcher.on("put", ({ key }) => {
        received.push(String(key));
        if (String(key) === "w/end") resolve();
      });
    });
    const lock = client.lock("door").ttl(60);
    await lock.acquire();
    const campaign = client.election("chair", 60).campaign("Ann");
    await once(campaign, "elected");

    const killed = cluster.kill(leader);
    const written: string[] = [];
    for (let i = 0; i < 50; i++) written.push(await write(client, `w/${i}`));
    written.push(await write(client, "w/end"));
    await killed;
    await isComplete;
    // A write whose response was lost with the leader is retried, and then reported twice.
    deepEqual(
      received.filter((key, i) => key !== received[i - 1]),
      written,
    );

    await rejects(client.lock("door").acquire(), EtcdLockFailedError);
    await lock.release();
    await client.lock("door").do(async () => {});
    equal(await client.election("chair").leader(), "Ann");
    await campaign.resign();
    equal(await client.election("chair").leader(), undefined);
    await watcher.cancel();
  } finally {
    client.close();
  }
});

/** The client leaves it to its user to retry a write whose outcome is unknown. */
async function write(client: Etcd3, key: string): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      await client.put(key).value("1");
      return key;
    } catch (error) {
      if (attempt === 100) throw error;
    }
  }
}
