import assert from "node:assert/strict";
import { test } from "node:test";
import type { Route } from "playwright-core";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";

const ui = new Dashboard("--databases", "200");
const see = (text: string | RegExp) => ui.page.getByText(text).waitFor();
const firstRowOf = (name: string) => ui.page.getByRole("region", { name }).getByRole("row").nth(1);

async function fill(count: number, nameOf: (index: number) => string): Promise<void> {
  for (let first = 0; first < count; first += 100) {
    const pairs = Array.from({ length: 100 }, (_, i) => [nameOf(first + i), "x"]);
    assert.equal(await ui.client.call("MSET", ...pairs.flat()), "OK");
  }
}

/** Executes `action`, and holds the next request with this command until the test continues or aborts it. */
async function hold(command: string, action: () => Promise<void>): Promise<Route> {
  let resolve: ((route: Route) => void) | undefined;
  const held = new Promise<Route>((found) => {
    resolve = found;
  });
  await ui.page.route("**/api/commands", async (route) => {
    if (!resolve || !route.request().postData()!.includes(`[["${command}"`)) return route.continue();
    resolve(route);
    resolve = undefined;
  });
  await action();
  return held;
}

/** Previews a pattern, and opens the confirmation for the expected number of keys. */
async function preview(pattern: string, keys: string): Promise<void> {
  await ui.page.getByLabel("Pattern").fill(pattern);
  await ui.button("Preview").click();
  await ui.button(`Delete ${keys}`).click();
}

test("a prefix with binary bytes, HTML and wildcards is measured and deleted exactly", program, async () => {
  const { client, page } = ui;
  const key = (rest: string) => Buffer.from(`<img src=x onerror=alert(1)>\xff\\x41*${rest}`, "latin1");
  await client.call("SET", key(":small"), "in database 0");
  await client.call("SELECT", 199);
  await client.call("MSET", key(":a:large"), "x".repeat(300), key(":small"), "x", key("other:1"), "x");
  const sizeOf = async (rest: string) => Number(await client.call("MEMORY", "USAGE", key(rest)));
  const [large, small] = [await sizeOf(":a:large"), await sizeOf(":small")];
  await ui.visit("#memory");
  await page.getByLabel("Database").selectOption("199");
  await ui.button("Analyze").click();
  await see("in 3 keys Complete scan");
  await firstRowOf("Largest keys").getByText(`${large} bytes`).waitFor();
  await firstRowOf("Largest prefixes")
    .getByText(`${large + small} bytes`)
    .waitFor();
  await firstRowOf("Largest prefixes").getByRole("link").click();
  await ui.row("Keys at this level").getByText(`${small} bytes`).waitFor();

  await ui.button("Bulk delete").click();
  await ui.button("Preview").click();
  await ui.button("Delete 2 keys").click();
  await client.call("RENAME", key(":small"), key(":not previewed"));
  await ui.confirm("Delete");
  await see("Deleted 1 of 2 keys 1 key no longer existed");
  await page.goBack();
  await see("in 2 keys Outdated scan");
  await ui.button("Analyze").click();
  await see("in 1 key Complete scan");
  assert.equal(await client.call("EXISTS", key(":not previewed"), key("other:1")), 2);
  assert.equal(await client.call("DBSIZE"), 2);
  await client.call("SELECT", 0);
  assert.equal(await client.call("DBSIZE"), 1);
});

test("bulk delete has the database, search and type of the key list", program, async () => {
  const { client, page } = ui;
  const previewList = async (search: string, type: string, keys: string): Promise<void> => {
    await ui.openView("Keys");
    await page.getByLabel("Search for keys").fill(search);
    await page.getByLabel("Type", { exact: true }).selectOption(type);
    await page.getByRole("status").getByText(keys, { exact: true }).waitFor();
    await ui.button("Bulk delete").click();
    await ui.button("Preview").click();
    await ui.button(`Delete ${keys}`).waitFor();
  };
  await client.call("SET", "user:1", "in database 0");
  await client.call("SELECT", 3);
  await client.call("MSET", "user:1", "x", "user:2", "x", "other", "x");
  await client.call("HSET", "user:3", "plan", "pro");
  await client.call("JSON.SET", "user:4", "$", "{}");
  await ui.visit("#keys/3");
  await previewList("user:", "json", "1 key");
  await previewList("user:", "All types", "4 keys");
  await previewList("", "string", "3 keys");
  await page.getByLabel("Type", { exact: true }).selectOption("hash");
  await ui.button("Delete 3 keys").waitFor({ state: "detached" });
  await previewList("user:", "string", "2 keys");
  await ui.button("Delete 2 keys").click();
  await ui.confirm("Delete");
  await see("Deleted 2 of 2 keys");
  assert.deepEqual(
    [await client.call("DBSIZE"), await client.call("EXISTS", "other", "user:3", "user:4")],
    [3, 3],
  );
  await client.call("SELECT", 0);
  assert.equal(await client.call("DBSIZE"), 1);
});

test("an analysis with too many prefixes says so, and still finds the largest", program, async () => {
  await fill(2_100, (i) => `${i}:`.padStart(4_000, "p"));
  await ui.client.call("SET", "big:one", "x".repeat(500_000));
  await ui.visit("#memory");
  await ui.button("Analyze").click();
  await see("in 2,101 keys Complete scan");
  await see("these sums are lower bounds");
  await firstRowOf("Largest prefixes").getByText("big:").waitFor();
});

test("a preview says when more keys match than it can hold", program, async () => {
  await fill(8_100, (i) => `${i}`.padEnd(8_000, "k"));
  await ui.visit("#delete");
  await preview("*", "8,000 keys");
  await see("More keys match than one preview can hold");
  await ui.confirm("Cancel");
});

test("a stopped analysis is a sample, and continues after a view change", program, async () => {
  await fill(2_500, (i) => `user:${i}`);
  await ui.visit("#memory");
  const request = await hold("MEMORY", () => ui.button("Analyze").click());
  await ui.button("Stop").click();
  await request.continue();
  await see("in 1,000 keys measured so far");
  await see("This is a sample of about 40% of the keys");
  await ui.openView("Clients");
  await ui.openView("Memory");
  await ui.button("Continue").click();
  await see("in 2,500 keys Complete scan");
  assert.equal(await ui.page.getByText("This is a sample").count(), 0);
});

test("a deletion that is stopped or interrupted accounts for every key", program, async () => {
  await fill(2_500, (i) => `user:${i}`);
  await ui.visit("#delete");
  await preview("user:1", "1 key");
  await ui.confirm("Cancel");
  await preview("user:*", "2,500 keys");
  const first = await hold("DEL", () => ui.confirm("Delete"));
  await ui.button("Stop").click();
  await see("1,000 keys may or may not have been deleted.");
  await first.continue();
  await see("Deleted 1,000 of 2,500 keys");
  await see("Stopped with 1,500 keys remaining.");
  assert.equal(await ui.client.call("DBSIZE"), 1_500);
  await ui.openView("Clients");
  await see("is incomplete: 1,000 of 2,500 keys deleted");
  await ui.page.goBack();

  const second = await hold("DEL", () => ui.button("Continue").click());
  await second.fetch();
  const repeated = await hold("DEL", () => second.abort());
  await see("Waiting for the cluster, and retrying automatically");
  await repeated.continue();
  await see("Deleted 1,500 of 2,500 keys");
  await see("Not counted: 1,000 keys, probably deleted by a request whose reply was lost.");
  assert.equal(await ui.client.call("DBSIZE"), 0);
});

test(
  "an interrupted analysis counts each key once, and a new one replaces those below it",
  program,
  async () => {
    await fill(2_500, (i) => `user:${i}`);
    await ui.visit("#memory");
    const first = await hold("MEMORY", () => ui.button("Analyze").click());
    const second = await hold("MEMORY", () => first.continue());
    await second.abort();
    await see("in 2,500 keys Complete scan");
    const openPrefix = async (keys: string): Promise<void> => {
      await firstRowOf("Largest prefixes").getByRole("link").click();
      await ui.row("Keys at this level").getByText(keys).waitFor();
      await see(`in ${keys} keys Complete scan`);
    };
    await openPrefix("2,500");
    await ui.page.goBack();
    await firstRowOf("Largest prefixes").getByRole("link").waitFor();
    await fill(2_600, (i) => `user:${i}`);
    await ui.button("Analyze").click();
    await see("in 2,600 keys Complete scan");
    await openPrefix("2,600");
  },
);

test("a restricted user is told what was left out, and a logout stops a deletion", program, async () => {
  const { client, page } = ui;
  await fill(200, (i) => `${i < 150 ? "own" : "foreign"}:${i}`);
  await ui.visit("#memory");
  await ui.logInAs("app", "~own:* +scan +memory|usage");
  await ui.button("Analyze").click();
  await see("in 150 keys Complete scan");
  await see("Not included: 50 keys");
  await ui.visit("#delete");
  await preview("*", "200 keys");
  await ui.confirm("Delete");
  await see("no permissions to run the 'del' command");
  await see(/^Stopped with 200 keys remaining/);
  await client.call("ACL", "SETUSER", "app", "+del");
  await preview("*", "200 keys");
  await ui.confirm("Delete");
  await see("Deleted 150 of 200 keys");
  await see("Skipped 50 keys");

  // The default user could delete the other keys.
  await preview("*", "50 keys");
  const request = await hold("DEL", () => ui.confirm("Delete"));
  await ui.button("Log out app").click();
  await ui.confirm("Log out");
  await request.continue();
  assert.equal(await page.getByLabel("Pattern").inputValue(), "");
  await preview("*", "50 keys");
  assert.equal(await client.call("DBSIZE"), 50);
});
