import assert from "node:assert/strict";
import { test } from "node:test";
import type { Route } from "playwright-core";
import { siblingSuffixOf } from "../../src/protocol/sibling-suffix.ts";
import { browse, open, patience, program } from "../support/browser.ts";
import { Cluster } from "../support/cluster.ts";

test("Retry all stops while the leader is suspended, and continues after its death", program, async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = new Cluster(ids);
  const httpOf = (id: string): string => `${cluster.hostOf(id)}:8379`;
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, "--http-listen", httpOf(id));
  for (const id of ids) await cluster.serving(id);
  const leader = await cluster.leader("n1");
  const follower = ids.find((id) => id !== leader)!;
  const dead = `q${siblingSuffixOf("q", "dead")}`;
  const total = 500;
  const fill = `for i = 1, ${total} do redis.call('XADD', KEYS[1], '*', 'job', i .. '-0', 'group', 'g', 'payload', i) end`;
  await cluster.call(leader, "XGROUP", "CREATE", "q", "g", `${total}-0`, "MKSTREAM");
  await cluster.call(leader, "EVAL", fill, "1", dead);

  await using browser = await browse();
  const faults: string[] = [];
  const page = await open(browser, `http://${httpOf(leader)}/#queues/0/q`, ids.map(httpOf), faults);
  page.setDefaultTimeout(patience.timeout);
  const click = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
  // The third request is executed, but its reply is lost. All members are suspended, so that the wait lasts.
  const suspended = Promise.withResolvers<Route>();
  let requests = 0;
  await page.route("**/api/commands", async (route) => {
    if (!route.request().postData()?.includes("REASON") || ++requests !== 3) return route.continue();
    await route.fetch();
    for (const id of ids) cluster.pause(id);
    suspended.resolve(route);
  });
  await click("Retry all");
  await page.getByRole("dialog").waitFor();
  await click("Retry all");
  const pending = await suspended.promise;
  await click("Stop");
  // An election can interrupt an earlier request too, so only the sum of the counts is certain.
  await page.getByText(/^Retried \d+ dead letters of all groups, and then stopped/).waitFor();
  await page.getByText("50 dead letters may or may not have been retried.").waitFor();
  await click("Continue");

  await cluster.kill(leader);
  await pending.abort();
  await page.getByText("Waiting for the cluster, and retrying automatically").waitFor();
  for (const id of ids) if (id !== leader) cluster.resume(id);
  const countIn = async (text: RegExp) => Number(text.exec(await page.getByText(text).innerText())![1]);
  const confirmed = await countIn(/^Retried (\d+) dead letters of all groups\./);
  const presumed = await countIn(/^Not counted: (\d+) dead letters, probably retried/);
  assert.equal(confirmed + presumed, total);
  const lengths = [await cluster.call(follower, "XLEN", "q"), await cluster.call(follower, "XLEN", dead)];
  assert.deepEqual([lengths, faults], [[total, 0], []]);
});
