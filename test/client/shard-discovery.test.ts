import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { keyInSlot } from "../../src/client/cluster/slots.ts";
import { BadServer } from "../support/clients/bad-server.ts";
import { type MockReply, status } from "../support/clients/replies.ts";

/** Connects a client to the first of two shards, and returns the status queries that the second one gets. */
async function queriesOfSecond(): Promise<string[]> {
  const start = (shard: number): Promise<BadServer> =>
    BadServer.start(([name, , option]) => {
      if (name === "HELLO") return undefined;
      if (name !== "KVORUM") return `shard ${shard}`;
      const map = servers.map(({ address }, at) => ({
        shard: at,
        first: at * 8192,
        ticket: at,
        members: [{ id: "n", isVoter: true, client: address, peer: address }],
      }));
      const report = new Map(
        status("n", 1, "n", { n: servers[shard]!.address }) as Map<MockReply, MockReply>,
      );
      report.set("shard", shard).set("shards", JSON.stringify(map));
      return report.set("notify", Number(option !== undefined));
    });
  await using first = await start(0);
  await using second = await start(1);
  const servers: BadServer[] = [first, second];
  await using client = new KvClient(first.address);
  await client.connect();
  assert.equal(await client.get(keyInSlot(8192)), "shard 1");
  return second.commands.filter(([name]) => name === "KVORUM").map((words) => words.join(" "));
}

test("a member of release 0.6.0 is asked for its status and its changes with one command", async () => {
  assert.deepEqual(new Set(await queriesOfSecond()), new Set(["KVORUM STATUS NOTIFY"]));
});

test("a scan is rejected if a member of release 0.6.0 covers only its shard and denies the map", async () => {
  await using member = await BadServer.start(([name]) =>
    name === "HELLO" ? new Map([["slots", "0-8191"]]) : "-NOPERM no permissions",
  );
  await using client = new KvClient(member.address);
  await assert.rejects(client.scan().next(), { code: "NOPERM", message: /upgrade all members/ });
});
