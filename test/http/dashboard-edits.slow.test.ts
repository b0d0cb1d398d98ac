import assert from "node:assert/strict";
import { test } from "node:test";
import type { Route } from "playwright-core";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();
const dialog = () => ui.page.getByRole("dialog");
const field = (name: string) => ui.page.getByRole("textbox", { name, exact: true });
const run = (line: string) => ui.client.call(...(line.split(" ") as [string]));

/** Clicks a button of the open dialog, and waits for a text in it. */
async function expectText(button: string, text: string): Promise<void> {
  await ui.button(button, dialog()).click();
  await dialog().getByText(text).waitFor();
}

function loseReply(text: string): Promise<void> {
  return replaceReply(text, (route) => route.abort());
}

/** Lets the member execute the next request that contains `text`, and has `respond` replace its response. */
async function replaceReply(text: string, respond: (route: Route) => Promise<void>): Promise<void> {
  await ui.page.unrouteAll({ behavior: "wait" });
  let isLost = false;
  await ui.page.route("**/api/commands{,/checked}", async (route) => {
    if (isLost || !route.request().postData()!.includes(text)) return route.continue();
    isLost = true;
    await route.fetch();
    await respond(route);
  });
}

/** Opens a key as a user with these ACL rules, and logs out after `use`. */
async function asUser(rules: string, key: string, use: () => Promise<void>): Promise<void> {
  await ui.visit(`#keys/0/${key}`);
  await ui.logInAs("ann", `resetkeys ~${key}* -@all ${rules}`);
  await use().finally(() => ui.page.evaluate("sessionStorage.clear()"));
}

for (const rules of ["+@all", "+@all -@scripting"])
  test(`with ${rules}, only the element that was shown is removed`, program, async () => {
    await run("HSET key kept 1 price old");
    await asUser(rules, "key", async () => {
      await ui.button("Remove", ui.row("price")).click();
      await run("HSET key price nëw");
      await expectText("Remove", "nëw");
      assert.equal(await run("HEXISTS key price"), 1);
      await loseReply(rules === "+@all" ? "HDEL" : "EXEC");
      await expectText("Remove anyway", "may have been applied");
      await ui.confirm("Try again");
      assert.deepEqual(await run("HKEYS key"), ["kept"]);

      await run("DEL key");
      await run("ZADD key 0.1 ann 1e30 bob -inf eve");
      await ui.button("Reload").click();
      await ui.button("Remove", ui.row("ann")).click();
      await run("ZADD key 0.25 ann");
      await expectText("Remove", "0.25");
      await ui.confirm("Cancel");
      for (const member of ["bob", "eve"]) {
        await ui.button("Remove", ui.row(member)).click();
        await ui.confirm("Remove");
      }
      assert.deepEqual(await run("ZRANGE key 0 -1"), ["ann"]);

      await ui.button("Add member").click();
      await field("Member").fill("mine");
      await run("DEL key");
      await expectText("Add", "The key no longer exists");
      assert.equal(await run("EXISTS key"), 0);
      await ui.confirm("Create the key");
      assert.deepEqual(await run("ZRANGE key 0 -1"), ["mine"]);
    });
  });

test(
  "a user with only plain commands can add a field, and learns what a removal needs",
  program,
  async () => {
    await run("HSET key price 1");
    await asUser("+@read +@write +@connection -session", "key", async () => {
      await ui.button("Remove", ui.row("price")).click();
      await ui.expectRefusal("Remove", "needs permission for EVAL, or for WATCH, MULTI and EXEC");
      await ui.button("Add field").click();
      await field("Field").fill("price");
      await expectText("Add", "already exists");
      await field("Field").fill("size");
      await loseReply("HSETEX");
      await expectText("Add", "check the key before you repeat");
      assert.ok(await ui.button("Try again").isDisabled());
      await ui.confirm("Close");
      await ui.row("size").waitFor();
    });
    assert.deepEqual(await run("HGETALL key"), ["price", "1", "size", ""]);
  },
);

test("a write that is applied on too few voters is not offered again as a new one", program, async () => {
  await run("RPUSH key first");
  await ui.visit("#keys/0/key");
  await ui.button("Add element").click();
  await field("Element").fill("second");
  await replaceReply("RPUSHX", (route) =>
    route.fulfill({ json: { replies: [{ error: "UNDER_REPLICATED 1 of 2 voters have the write" }] } }),
  );
  await expectText("Add", "may have been applied");
  await ui.confirm("Try again");
  assert.deepEqual(await run("LRANGE key 0 -1"), ["first", "second"]);
});

test("a user who may only read a key learns which command is denied", program, async () => {
  await run("SET key old");
  await asUser("+@all resetkeys %R~key", "key", async () => {
    await field("Value").fill("new");
    await ui.button("Save").click();
    await ui.expectRefusal("Overwrite", "needs a key pattern that allows SET on this key");
    await ui.button("Undo").click();
  });
});

test("an add never recreates a key that has expired or was replaced", program, async () => {
  for (const [command, one, input] of [
    ["HSET key a 1", "field", "Field"],
    ["RPUSH key a", "element", "Element"],
    ["SADD key a", "member", "Member"],
    ["XADD key * a 1", "entry", "Field"],
  ] as const) {
    await run("DEL key");
    await run(command);
    await ui.visit("#keys/0/key");
    await ui.button(`Add ${one}`).click();
    await field(input).fill("mine");
    await run("PEXPIREAT key 1");
    await expectText("Add", "The key no longer exists");
    assert.equal(await run("EXISTS key"), 0);
    await run("SET key theirs");
    await expectText("Create the key", "replaced by one of type string");
    assert.equal(await field(input).inputValue(), "mine");
    assert.equal(await run("GET key"), "theirs");
  }
});

test(
  "a conflict keeps the input and shows the current value, which can then be replaced",
  program,
  async () => {
    await run("HSET hash visits old other 1");
    await ui.visit("#keys/0/hash");
    await ui.button("Edit", ui.row("visits")).click();
    await field("Value").fill("mine");
    await run("HSET hash visits theirs");
    await field("Field").press("Enter");
    assert.equal(await field("Current value").inputValue(), "theirs");
    await ui.page.keyboard.press("Enter");
    assert.equal(await run("HGET hash visits"), "theirs");
    await run("HDEL hash visits");
    await expectText("Overwrite", "This field no longer exists");
    await ui.confirm("Add");
    assert.equal(await run("HGET hash visits"), "mine");

    await run("RPUSH list first second third");
    await ui.visit("#keys/0/list");
    await ui.button("Edit", ui.row("second")).click();
    await field("Element").fill("mine");
    await run("LPOP list");
    await expectText("Save", "is now at index 0");
    await ui.confirm("Overwrite");
    assert.deepEqual(await run("LRANGE list 0 -1"), ["mine", "third"]);

    await run("SET text old");
    await ui.visit("#keys/0/text");
    await field("Value").fill("mine");
    const save = async (): Promise<void> => {
      await ui.button("Save").click();
      await ui.confirm("Overwrite");
    };
    for (const theirs of ["first", "second"]) {
      await run(`SET text ${theirs}`);
      await save();
      await until(async () => (await field("Current value").inputValue()) === theirs);
    }
    await save();
    assert.equal(await run("GET text"), "mine");
    await field("Value").fill("again");
    await run("DEL text");
    await save();
    await ui.button("Create the key").click();
    await ui.confirm("Create");
    assert.equal(await run("GET text"), "again");
  },
);

test("one submit is one write, even if Enter is repeated or the reply is lost", program, async () => {
  const { page } = ui;
  await run("XADD stream * a 1");
  await ui.visit("#keys/0/stream");
  await ui.button("Add entry").click();
  const held = Promise.withResolvers<void>();
  await page.route("**/api/commands", (route) => held.promise.then(() => route.continue()));
  for (let i = 0; i < 3; i++) await field("Field").press("Enter");
  held.resolve();
  await dialog().waitFor({ state: "detached" });
  await loseReply("XADD");
  await ui.button("Add entry").click();
  await expectText("Add", "may have been applied");
  await ui.confirm("Try again");
  assert.equal(await run("XLEN stream"), 3);

  await run("RPUSH list twin twin twin");
  await ui.visit("#keys/0/list");
  await ui.button("Add element").click();
  await field("Element").fill("once");
  for (const button of ["Add", "Try again"]) {
    await loseReply("RPUSHX");
    await Promise.all([page.waitForEvent("requestfailed"), expectText(button, "may have been applied")]);
  }
  assert.ok(await field("Element").isDisabled());
  await ui.confirm("Try again");
  await loseReply("EVAL");
  await ui.button("Remove").first().click();
  await expectText("Remove", "may have been applied");
  await ui.confirm("Try again");
  assert.deepEqual(await run("LRANGE list 0 -1"), ["twin", "twin", "once"]);

  await run("SET text old");
  await ui.visit("#keys/0/text");
  await field("Value").fill("new");
  await loseReply("IFEQ");
  await ui.button("Save").click();
  await expectText("Overwrite", "may have been applied");
  await ui.confirm("Try again");
  await ui.button("Save").waitFor({ state: "detached" });
  await loseReply("RENAMENX");
  await ui.button("Rename").click();
  await field("New name").fill("renamed");
  await expectText("Rename", "may have been applied");
  await ui.confirm("Try again");
  await page.getByRole("heading", { name: "renamed" }).waitFor();
  assert.equal(await run("GET renamed"), "new");
  await page.unrouteAll({ behavior: "wait" });
});

test("a TTL is entered with units, and counts down until the key has expired", program, async () => {
  const { page } = ui;
  await run("HSET key a 1");
  await ui.visit("#keys/0/key");
  await ui.button("Set TTL").click();
  const input = page.getByLabel("TTL (leave empty");
  const understood = {
    "90": "1 min 30 s",
    "1.5h": "1 h 30 min",
    "2d 1s": "2 d 1 s",
    "1 min 5 s": "1 min 5 s",
  };
  for (const [typed, text] of Object.entries(understood)) {
    await input.fill(typed);
    await dialog().getByText(`will expire in ${text},`).waitFor();
  }
  for (const typed of ["0", "-5", "1h 30", "500ms", "1M", "1e3", "0.5s", "1 0", "999999d", "soon"]) {
    await input.fill(typed);
    assert.ok(await ui.button("Save").isDisabled(), typed);
  }
  await input.fill("1h 30m");
  await ui.confirm("Save");
  assert.equal(await run("EXPIRE key 5000 GT"), 0);
  assert.equal(await run("EXPIRE key 5401 LT"), 0);
  await page.getByText(/^Expires in 1 h/).waitFor();
  await page.getByText("TTL 1 h").waitFor();
  // Only the browser's clock advances, so the key still exists, as if another client had extended its TTL.
  const later = (ms: number) => page.evaluate(`{ const { now } = Date; Date.now = () => now() + ${ms}; }`);
  await later(3_600_000);
  await page.getByText(/^Expires in \d+ min/).waitFor();
  await page.getByText(/^TTL \d+ min/).waitFor();
  await later(3_600_000);
  for (const place of [".facts", "ul.keys"]) await page.locator(place).getByText("Expired").waitFor();
  await ui.button("Reload").click();
  await page.getByText(/^Expires in 1 h/).waitFor();

  await ui.button("Set TTL").click();
  await input.fill("2s");
  await ui.confirm("Save");
  await page.getByText("This key no longer exists").waitFor();
});

test(
  "Refresh reads the open key again, and actions on a key notice that it has changed",
  program,
  async () => {
    await run("SET key old");
    await ui.visit("#keys/0/key");
    await field("Value").waitFor();
    await run("SET key refreshed");
    await ui.button("Refresh").click();
    await until(async () => (await field("Value").inputValue()) === "refreshed");
    await ui.button("Delete").click();
    await run("SET key unseen");
    await expectText("Delete", "unseen");
    await ui.confirm("Delete anyway");
    assert.equal(await run("EXISTS key"), 0);

    await run("SET key old");
    await ui.button("Reload").click();
    await ui.button("Set TTL").click();
    await ui.page.getByLabel("TTL (leave empty").fill("1h");
    await run("DEL key");
    await expectText("Save", "no longer exists");
    await run("SADD key other");
    await ui.expectRefusal("Save", "another type");
    assert.equal(await run("TTL key"), -1);
  },
);

test("actions on a group leave entries alone that were not shown", program, async () => {
  await run("XADD key 1-1 a 1");
  await run("XADD key 1-2 a 2");
  await run("XGROUP CREATE key billing 0");
  await run("XREADGROUP GROUP billing first COUNT 1 STREAMS key >");
  await run("XCLAIM key billing first 0 1-1 IDLE 3600000");
  await ui.visit("#keys/0/key");
  await ui.button("Groups").click();
  await ui.button("Claim").click();
  await field("New consumer").fill("mine");
  await run("XCLAIM key billing first 0 1-1");
  await ui.expectRefusal("Claim", "has been delivered again");
  await ui.button("Remove", ui.row("first")).click();
  await run("XREADGROUP GROUP billing first STREAMS key >");
  await ui.expectRefusal("Remove", "now has 2 pending entries");
  assert.deepEqual(await run("XPENDING key billing"), [2, "1-1", "1-2", [["first", "2"]]]);
});

test("elements and keys can be removed when memory is full", program, async (t) => {
  await run("HSET key a 1 b 2");
  await ui.visit("#keys/0/key");
  await ui.button("Remove").first().click();
  await run("CONFIG SET maxmemory 1");
  t.after(() => run("CONFIG SET maxmemory 0"));
  await ui.confirm("Remove");
  await ui.page.getByText("1 field", { exact: true }).waitFor();
  await ui.button("Delete").click();
  await ui.confirm("Delete");
  assert.equal(await run("EXISTS key"), 0);
});
