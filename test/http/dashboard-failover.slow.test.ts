import assert from "node:assert/strict";
import { test } from "node:test";
import type { Browser, Page } from "playwright-core";
import type { Overview } from "../../src/http/api.ts";
import { browse, open, patience, program } from "../support/browser.ts";
import { Cluster } from "../support/cluster.ts";

const ids = ["n1", "n2", "n3"];
const httpOf = (cluster: Cluster, id: string): string => `${cluster.hostOf(id)}:8379`;

/** Starts three members. Resolves with the cluster and their IDs, the leader's first. */
async function start(): Promise<[Cluster, string, string, string]> {
  const cluster = new Cluster(ids);
  for (const id of ids) cluster.start(id, "--cluster", cluster.list, "--http-listen", httpOf(cluster, id));
  for (const id of ids) await cluster.serving(id);
  const leader = await cluster.leader("n1");
  return [cluster, leader, ...(ids.filter((id) => id !== leader) as [string, string])];
}

async function visit(browser: Browser, cluster: Cluster, id: string, view: string): Promise<Page> {
  const hosts = ids.map((one) => httpOf(cluster, one));
  const page = await open(browser, `http://${httpOf(cluster, id)}/#${view}`, hosts, []);
  page.setDefaultTimeout(patience.timeout);
  return page;
}

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill("secret");
  await page.getByLabel("Password").press("Enter");
}

test(
  "a view moves on from a suspended leader, and says how old its data is without any member",
  program,
  async () => {
    const [cluster, leader, next, last] = await start();
    await using _ = cluster;
    await using browser = await browse();
    const page = await visit(browser, cluster, leader, "locks");
    await page.getByText("There are no leases.").waitFor();
    const changes = await visit(browser, cluster, leader, "changes");
    await changes.getByText("Watching database 0.").waitFor();

    cluster.pause(leader);
    const lease = String(await cluster.call(next, "LEASE", "GRANT", "600000"));
    await cluster.call(next, "SET", "key", "after the election");
    await page.getByRole("cell", { name: `${lease} hex` }).waitFor();
    await page.getByText(`cannot reach them: ${leader}.`).first().waitFor();
    await changes.getByRole("cell", { name: "after the election" }).waitFor();

    for (const id of [leader, next, last]) await cluster.kill(id);
    await page
      .getByText(/^Member n\d cannot be reached\. The data shown is from \d\d:\d\d:\d\d\.\s*$/)
      .first()
      .waitFor();
  },
);

test(
  "a user without INFO sees all members, and can log in after the serving one has died",
  program,
  async () => {
    const [cluster, leader, next, last] = await start();
    await using _ = cluster;
    using admin = await cluster.client(next);
    using other = await cluster.client(last);
    for (const [client, id] of [
      [admin, next],
      [other, last],
    ] as const)
      await client.call("CLIENT", "SETNAME", `at-${id}`);
    await admin.call("ACL", "SETUSER", "oncall", "on", ">secret", "~*", "+@all", "-info");
    await admin.call("ACL", "SETUSER", "default", "resetpass", ">hidden");
    await using browser = await browse();
    const [early, late] = [
      await visit(browser, cluster, leader, "clients"),
      await visit(browser, cluster, leader, "clients"),
    ];
    await logIn(early, "oncall");
    for (const id of [next, last])
      await early.getByRole("row", { name: new RegExp(`^at-${id} .* ${id} `) }).waitFor();
    await late.getByLabel("Password").waitFor();

    await cluster.kill(leader);
    await logIn(late, "oncall");
    await other.call("CLIENT", "SETNAME", "renamed");
    for (const page of [early, late]) {
      await page.getByRole("row", { name: /^renamed / }).waitFor();
      await page.getByText(`cannot reach them: ${leader}.`).waitFor();
    }

    await admin.call("ACL", "SETUSER", "oncall", "-client|list");
    await late.getByText(/'client\|list' command \(at n\d\)\. The data shown/).waitFor();
    await admin.call("ACL", "SETUSER", "oncall", "+client|list", "off");
    await late.getByLabel("Password").waitFor();
    await admin.call("ACL", "SETUSER", "oncall", "on");
    await logIn(late, "oncall");
    await late.getByRole("row", { name: /^renamed / }).waitFor();

    await cluster.kill(last);
    await late.getByRole("heading", { name: "There is no leader" }).waitFor();
  },
);

test("a new leader reports a member as lost until it responds", async () => {
  const [cluster, leader, next] = await start();
  await using _ = cluster;
  cluster.pause(leader);
  const successor = await cluster.leader(next, leader);
  const overview = await (await fetch(`http://${httpOf(cluster, successor)}/api/overview`)).json();
  const { members } = (overview as Overview).cluster;
  assert.equal(members.find(({ id }) => id === leader)!.link, "lost");
});

test("the banner does not say that all is well after a follower has died", program, async () => {
  const [cluster, leader, , last] = await start();
  await using _ = cluster;
  await using browser = await browse();
  const page = await visit(browser, cluster, leader, "cluster");
  await page.getByRole("heading", { name: "All is well" }).waitFor();
  await cluster.kill(last);
  await page.reload();
  assert.equal(await page.getByRole("heading", { level: 1 }).textContent(), `${last} does not answer`);
});
