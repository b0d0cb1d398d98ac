import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { browse, open, patience, program } from "../support/browser.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

const httpPort = 8379;

async function startCluster(...ids: readonly string[]): Promise<Cluster> {
  const cluster = new Cluster(ids);
  for (const id of ids)
    cluster.start(id, "--cluster", cluster.list, "--http-listen", `${cluster.hostOf(id)}:${httpPort}`);
  for (const id of ids) await cluster.serving(id);
  return cluster;
}

test("the dashboard keeps working when the leader that served it dies", program, async () => {
  await using cluster = await startCluster("n1", "n2", "n3");
  const before = await cluster.leader("n1");
  const [next, other] = ["n1", "n2", "n3"].filter((id) => id !== before) as [string, string];
  const hosts = ["n1", "n2", "n3"].map((id) => `${cluster.hostOf(id)}:${httpPort}`);
  const url = `http://${cluster.hostOf(next)}:${httpPort}/`;
  const faults: string[] = [];
  const browser = await browse();
  try {
    const page = await open(browser, url, hosts, faults);
    const changes = await open(browser, `${url}#changes`, hosts, faults);
    await changes.getByText("Watching database 0.").waitFor(patience);
    await page.getByRole("heading", { name: "All is well" }).waitFor(patience);
    const card = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: next }) });
    await card.getByRole("button", { name: "Make leader" }).click(patience);
    await page.getByRole("button", { name: "Transfer" }).click(patience);
    await page.getByText(`${next} is the leader: ${before} transferred leadership`).waitFor(patience);

    const terminal = await open(browser, `${url}#console`, hosts, faults);
    await terminal.getByText(`Connected to ${next}`).waitFor(patience);
    await terminal
      .getByLabel("Member")
      .getByText(other)
      .waitFor({ ...patience, state: "attached" });
    const dot = () =>
      card
        .locator(".mark")
        .evaluate((mark) => mark.ownerDocument.defaultView.getComputedStyle(mark).backgroundColor);
    const transparent = "rgba(0, 0, 0, 0)";
    assert.notEqual(await dot(), transparent);

    await cluster.kill(next);
    await page.getByRole("heading", { name: `${next} does not answer` }).waitFor(patience);
    // There is one event for each election.
    await page.getByText(`is the leader: the cluster lost contact with ${next}`).first().waitFor(patience);
    assert.equal(await dot(), transparent);
    await cluster.call(other, "SET", "greeting", "still here");
    await terminal.getByText("The next command opens a new connection.").waitFor(patience);
    await terminal
      .getByLabel("Member")
      .getByText(next)
      .waitFor({ ...patience, state: "detached" });
    await terminal.getByLabel("Command").fill("GET greeting");
    await terminal.keyboard.press("Enter");
    await terminal.getByText('"still here"').waitFor(patience);
    await changes.getByRole("cell", { name: "still here" }).waitFor(patience);
    // Without it, the remaining two cannot tolerate another failure.
    const lost = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: other }) });
    await lost.getByRole("button", { name: "Remove" }).click(patience);
    await page
      .getByText("Cannot remove this member: 2 voters would remain with only 1 reachable")
      .waitFor(patience);
    assert.deepEqual(faults, []);
  } finally {
    await browser.close();
  }
});

test("in standalone mode, each client is listed once, with its member", program, async () => {
  const ids = ["n1", "n2"];
  await using cluster = new Cluster(ids);
  const hosts = ids.map((id) => `${cluster.hostOf(id)}:${httpPort}`);
  for (const [i, id] of ids.entries())
    cluster.start(id, "--cluster", cluster.list, "--http-listen", hosts[i]!, "--redis-mode", "standalone");
  for (const id of ids) await cluster.serving(id);
  await cluster.call("n2", "SET", "key", "value");
  using client = await cluster.client("n2");
  await client.call("CLIENT", "SETNAME", "worker");
  await using browser = await browse();
  const page = await open(browser, `http://${hosts[0]}/#clients`, hosts, []);
  const rows = page.getByRole("row").filter({ hasText: "worker" });
  await rows.getByRole("cell", { name: "n2", exact: true }).waitFor(patience);
  assert.equal(await rows.count(), 1);
  await rows.getByRole("button").click();
  await page.getByRole("dialog").getByRole("button", { name: "Disconnect" }).click();
  await rows.waitFor({ ...patience, state: "detached" });
});

test("status and the dashboard report failing backups, a dead voter and an outage", program, async () => {
  await using cluster = new Cluster(["n1", "n2", "n3"]);
  const host = `${cluster.hostOf("n1")}:${httpPort}`;
  const backups = cluster.directoryOf("backups");
  // Only n1 serves the dashboard, and the problem is at n2.
  cluster.start("n1", "--cluster", cluster.list, "--http-listen", host);
  cluster.start("n2", "--cluster", cluster.list, "--backup-dir", backups, "--backup-interval", "1");
  cluster.start("n3");
  await cluster.call("n1", "SET", "key", "value");
  const status = async () => (await runKvorum(["status", "-c", cluster.clientsOf("n1")])).stdout;
  const faults: string[] = [];
  const browser = await browse();
  try {
    const page = await open(browser, `http://${host}/`, [host], faults);
    const headline = (name: string) => page.getByRole("heading", { name }).waitFor(patience);
    await headline("All is well");
    // Pause n2, so that it cannot create the directory again before the file has replaced it.
    cluster.pause("n2");
    rmSync(backups, { recursive: true, force: true, maxRetries: 3 });
    writeFileSync(backups, "not a directory");
    cluster.resume("n2");
    await headline("n2: backups are failing");

    await cluster.kill("n3");
    await headline("n3 does not answer");
    const text = await status();
    assert.match(
      text,
      /WARNING n3 does not answer\. 2 of 3 voters are available; writes stop if one more fails/,
    );
    assert.match(text, /WARNING n2: backups are failing/);
    assert.doesNotMatch(text, /without any 1/);

    await cluster.kill("n2");
    await headline("There is no leader");
    await page.getByText("unknown until a leader is elected").waitFor(patience);
    await page.getByRole("link", { name: "Keys", exact: true }).click();
    await page.getByText("Waiting for the cluster").waitFor(patience);
    await headline("There is no leader");
    assert.equal(await page.getByText("This database is empty").count(), 0);
    await cluster.kill("n1");
    await page
      .locator("xpath=//title[text()='No member is reachable · kvorum']")
      .waitFor({ ...patience, state: "attached" });
    assert.deepEqual(faults, []);
  } finally {
    await browser.close();
  }
});

test("a member is added, promoted and removed in the dashboard", program, async () => {
  await using cluster = await startCluster("n1");
  const hosts = ["n1", "n2"].map((id) => `${cluster.hostOf(id)}:${httpPort}`);
  const faults: string[] = [];
  const browser = await browse();
  try {
    const page = await open(browser, `http://${hosts[0]}/`, hosts, faults);
    const confirm = (name: string) => page.getByRole("dialog").getByRole("button", { name });
    const card = page.getByRole("listitem").filter({ has: page.getByRole("heading", { name: "n2" }) });
    await page.getByRole("button", { name: "Add a member" }).click(patience);
    await page.getByLabel("Client address").fill(cluster.clientsOf("n2"));
    await page.getByLabel("Promote to voter once").uncheck();
    const command = await page.getByRole("dialog").locator("pre").textContent();
    await confirm("Add member").click();
    await card.getByText("waiting to join").waitFor(patience);
    cluster.start("n2", ...command!.split(" ").slice(-2), "--http-listen", hosts[1]!);
    await cluster.serving("n2");
    await card.getByText("learner").waitFor(patience);

    await card.getByRole("button", { name: "Promote to voter" }).click(patience);
    await confirm("Promote to voter").click();
    const dialog = page.getByRole("dialog");
    await dialog
      .waitFor({ ...patience, state: "detached" })
      .catch(async () => assert.fail(`the promotion failed: ${await dialog.textContent()}`));
    await card.getByText("follower", { exact: true }).waitFor(patience);

    await card.getByRole("button", { name: "Remove" }).click(patience);
    assert.ok(await confirm("Remove").isDisabled());
    await page.getByLabel("Type n2 to confirm").fill("n2");
    await confirm("Remove").click();
    await card.waitFor({ ...patience, state: "detached" });
    await cluster.ended("n2");
    assert.equal(await cluster.call("n1", "SET", "alone", "again"), "OK");
    assert.deepEqual(faults, []);
  } finally {
    await browser.close();
  }
});

test(
  "keys can be viewed and edited after login, and their values are rendered as text",
  program,
  async () => {
    const port = await reservePort();
    const http = ["--http-listen", `127.0.0.1:${port}`];
    await using node = await SpawnedNode.start(...http, "--requirepass", "secret");
    await using client = await RawClient.connect(node.port);
    await client.call("AUTH", "secret");
    const evil = "<img src=x onerror=alert(1)>";
    await client.call("SET", evil, evil);
    await client.call("HSET", "user", "name", evil);
    await client.call("ACL", "SETUSER", "shop", "on", ">own", "+@all", "-info", "~*");
    await client.call("MSET", "a:10", "", "a:2", "", "a:1", "");
    const faults: string[] = [];
    const browser = await browse();
    try {
      const page = await open(browser, `http://127.0.0.1:${port}/#keys`, [`127.0.0.1:${port}`], faults);
      const button = (name: string) => page.getByRole("button", { name, exact: true });
      await page.getByLabel("Password").fill("wrong", patience);
      await button("Log in").click();
      await page.getByText("Invalid user name or password.").waitFor(patience);
      await page.getByLabel("User").fill("shop");
      await page.getByLabel("Password").fill("own");
      await page.keyboard.press("Enter");
      await page.getByRole("button", { name: "user hash" }).click(patience);
      await page.getByRole("cell", { name: evil }).waitFor(patience);
      await page.getByRole("button", { name: "a:10 string" }).waitFor(patience);
      assert.deepEqual(await page.locator(".keys strong").allTextContents(), [
        "a:1",
        "a:2",
        "a:10",
        evil,
        "user",
      ]);

      await page.getByRole("button", { name: evil }).click();
      const value = page.getByRole("textbox", { name: "Value", exact: true });
      await value.fill("better");
      await client.call("SET", evil, "changed by somebody else");
      await button("Save").click();
      await button("Overwrite").click();
      await page.getByText("Your edit was not saved.").waitFor(patience);
      await page.getByRole("textbox", { name: "Current value" }).waitFor(patience);
      await button("Undo").click();
      await until(async () => (await value.inputValue()) === "changed by somebody else");
      await value.fill("better");
      await button("Save").click();
      await button("Overwrite").click();
      await button("Save").waitFor({ ...patience, state: "detached" });
      assert.equal(String(await client.call("GET", evil)), "better");

      await button("Delete").click();
      await page.getByRole("dialog").waitFor(patience);
      await page.keyboard.press("Escape");
      await page.getByRole("dialog").waitFor({ ...patience, state: "detached" });
      assert.equal(await client.call("EXISTS", evil), 1);
      await button("Delete").click();
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
      await page.getByText("This key no longer exists").waitFor(patience);
      assert.equal(await client.call("EXISTS", evil), 0);
      await page.goto(`http://127.0.0.1:${port}/#keys`);
      await page.getByText("Select a key").waitFor(patience);
      await page.getByRole("link", { name: "Cluster" }).click();
      await page.getByText("The user shop does not have it.").waitFor(patience);

      await client.call("ACL", "SETUSER", "shop", "+info");
      await page.getByRole("heading", { name: "All is well" }).waitFor(patience);
      await client.call("CONFIG", "SET", "slowlog-log-slower-than", "0");
      await client.call("SET", "long", "x".repeat(100));
      await client.call("CONFIG", "SET", "slowlog-log-slower-than", "-1");
      const ground = () => page.evaluate("getComputedStyle(document.body).color");
      const light = await ground();
      await page.emulateMedia({ colorScheme: "dark" });
      assert.notEqual(await ground(), light);
      await page.setViewportSize({ width: 380, height: 800 });
      // A view that is still loading always fits, so wait for its content.
      const contents = {
        Keys: page.getByRole("button", { name: "a:10 string" }),
        Memory: button("Analyze"),
        Console: page.getByText("Connected to"),
        Clients: button("Disconnect").first(),
        Locks: page.getByText("There are no leases."),
        Changes: page.getByText("Watching database 0."),
        Cluster: page.getByRole("heading", { name: "All is well" }),
        "Slow commands": page.getByRole("cell", { name: "SET long" }),
      };
      for (const [name, content] of Object.entries(contents)) {
        await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
        await page.locator("[aria-current=page]", { hasText: name }).waitFor(patience);
        await content.waitFor(patience);
        await page.waitForFunction("document.documentElement.scrollWidth <= 380", undefined, patience);
      }
      const command = await page.getByRole("cell", { name: "SET long" }).boundingBox(patience);
      assert.ok(command!.width > 300, "a slow command has the width of the phone");
      assert.deepEqual(faults, []);
    } finally {
      await browser.close();
    }
  },
);
