import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Overview } from "../../src/http/api.ts";
import { browse, open, patience, program } from "../support/browser.ts";
import { untilSettled } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";

const httpOf = (cluster: ShardedCluster, id: string): string =>
  `127.0.0.1:${cluster.nodes.get(id)!.ports.http}`;
const flags = { "http-listen": "127.0.0.1:0" };

/** Waits for a table row whose first cells have these texts. */
function untilRow(page: Page, name: RegExp): Promise<void> {
  return page.getByRole("row", { name }).waitFor();
}

test("Hot keys merges all members of all shards, and names those that it cannot reach", program, async () => {
  await using cluster = await ShardedCluster.start(3, flags);
  await cluster.split();
  await untilSettled(cluster);
  await using browser = await browse();
  const faults: string[] = [];
  const hosts = cluster.idsOf(0).map((id) => httpOf(cluster, id));
  const page = await open(browser, `http://${hosts[0]}/#hot`, hosts, faults);
  page.setDefaultTimeout(patience.timeout);
  await page.getByText("Tracking is off").waitFor();
  await page.getByRole("button", { name: "Track for 1 min" }).click();
  await untilRow(page, /^n3\.1 tracking/);

  const [low] = keysInSlots(0, 8_191, 1, "<b>");
  const [high] = keysInSlots(8_192, 16_383);
  for (const id of ["n1", "n2"]) {
    using client = await cluster.client(id);
    await client.call("SET", low!, "x".repeat(10_240));
    await client.call("SET", high!, "x".repeat(30_720));
  }
  await page.getByRole("button", { name: "Traffic" }).click();
  await untilRow(page, new RegExp(`^${low} 20 KiB 25\\.0% n1, n2$`));
  await untilRow(page, new RegExp(`^${high} 60 KiB 75\\.0% n\\d\\.1`));

  await cluster.kill("n3.1");
  await page.getByText("Not included: n3.1.").waitFor();
  await page.getByRole("button", { name: "Stop" }).click();
  await page.getByText("Tracking could not be stopped on n3.1.").waitFor();
  await untilRow(page, /^n2\.1 finished/);
  assert.deepEqual(faults, []);
});

test("the overview adds up the usage at all members, and names those that report none", program, async () => {
  await using cluster = await ShardedCluster.start(3, {
    ...flags,
    "maxmemory-databases": "1 1mb noeviction",
  });
  const ids = cluster.idsOf(0);
  for (const id of ids) {
    using client = await cluster.client(id);
    await client.call("ACL", "SETUSER", "<i>ann", "on", "nopass", "~*", "+@all");
    await client.call("AUTH", "<i>ann", "any");
    await client.call("SELECT", 1);
    if (id === ids[0])
      await client.call("MSET", ...Array.from({ length: 96 }, (_, i) => [i, "x".repeat(10_000)]).flat());
    await client.call("MGET", 0, 1, 2, "missing");
  }
  await using browser = await browse();
  const faults: string[] = [];
  const hosts = ids.map((id) => httpOf(cluster, id));
  const page = await open(browser, `http://${hosts[0]}/`, hosts, faults);
  page.setDefaultTimeout(patience.timeout);
  await untilRow(page, /^db 1 noeviction .* of 1 MiB full .*0 9 3 75\.0%$/);
  await untilRow(page, /^<i>ann 7 /);

  await page.route(`http://${hosts[2]}/api/overview*`, async (route) => {
    const response = await route.fetch();
    const { databaseUsage: _databases, userUsage: _users, ...json } = (await response.json()) as Overview;
    await route.fulfill({ response, json });
  });
  await page.getByText("because they run an earlier release: n3").first().waitFor();
  await untilRow(page, /^db 1 .* 6 2 75\.0%$/);
  await page.unrouteAll({ behavior: "wait" });
  assert.deepEqual(faults, []);
});

test("a user without INFO is told that a view covers only one shard", program, async () => {
  await using cluster = await ShardedCluster.start(1, flags);
  await cluster.split();
  await untilSettled(cluster);
  using client = await cluster.client("n1");
  await client.call("ACL", "SETUSER", "default", "-info");
  await using browser = await browse();
  const host = httpOf(cluster, "n1");
  const page = await open(browser, `http://${host}/#clients`, [host], []);
  await page.getByText("These are the clients of shard 0 only.").waitFor(patience);
});
