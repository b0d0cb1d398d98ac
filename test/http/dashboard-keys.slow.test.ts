import assert from "node:assert/strict";
import { test } from "node:test";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";

const ui = new Dashboard();
const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");
const stored = async (key: string): Promise<string> =>
  (await ui.client.callForBytes("GET", key)).toString("latin1");
const field = (name: string) => ui.page.getByRole("textbox", { name, exact: true });
const conflict = "This key has changed since it was loaded";

async function save(): Promise<void> {
  await ui.button("Save").click();
  await ui.confirm("Overwrite");
}

/** Replaces the first `old` in the value's textarea, as a user who selects it and types does. */
async function replace(old: string, typed: string): Promise<void> {
  const at = (await field("Value").inputValue()).indexOf(old);
  assert.ok(at >= 0, old);
  await field("Value").focus();
  await field("Value").evaluate(
    (area, [from, to]) => area.setSelectionRange(from, to),
    [at, at + old.length],
  );
  await ui.page.keyboard.type(typed);
}

test("an outage keeps the search and an unsaved edit", program, async () => {
  const { client, page } = ui;
  await client.call("SET", "draft", "old");
  await ui.visit("#keys/0/draft");
  await page.getByLabel("Search for keys").fill("dra");
  await replace("old", "new");
  await page.route("**/api/overview*", (route) => route.abort());
  await page.getByText("No member is reachable").waitFor();
  await page.unrouteAll();
  await page.getByText("No member is reachable").waitFor({ state: "detached" });
  assert.equal(await page.getByLabel("Search for keys").inputValue(), "dra");
  await save();
  assert.equal(await stored("draft"), "new");
});

test("the tree counts every key, and searches and pages reach all of them", program, async () => {
  const { client, page } = ui;
  await client.call("MSET", ...Array.from({ length: 10_050 }, (_, i) => [`user:${i}:name`, "x"]).flat());
  await client.call("MSET", "user:7:mail", "x", "/a[1]/pods/one", "x", "/a[1]/pods/two", "x", "plain", "x");
  await client.call("SADD", "user:admins", "7");
  await ui.visit("#keys");
  await page.getByText("10,055 keys").waitFor();
  await ui.button("/a[1]/ 2").click();
  await ui.button("pods/ 2").click();
  await page.getByRole("button", { name: "/a[1]/pods/two string" }).waitFor();
  await ui.button("user: 10,052").click();
  await ui.button("7: 2").waitFor();

  await page.getByLabel("Search for keys").fill("user:*:name");
  await page.getByText("10,050 keys").waitFor();
  const names = page.locator("ul.keys strong");
  for (let rows = 400; rows < 20_000; rows *= 2) {
    await page.locator(".more button").click();
    await names.nth(Math.min(rows, 10_000) - 1).waitFor({ state: "attached" });
  }
  const firstPage = await names.allTextContents();
  await page.locator(".pager button", { hasText: "Next" }).click();
  await page.getByText("Page 2").waitFor();
  await page.getByText("10,050 keys").waitFor();
  assert.deepEqual(
    [...firstPage, ...(await names.allTextContents())],
    Array.from({ length: 10_050 }, (_, i) => `user:${i}:name`),
  );
  await page.getByLabel("Search for keys").fill("user");
  await page.getByLabel("Type").selectOption("set");
  await page.getByRole("button", { name: "user:admins set" }).waitFor();
  await page.getByText("1 key", { exact: true }).waitFor();
});

test("every key has a URL, whatever its bytes and its database", program, async () => {
  const { client, page } = ui;
  const keys = [
    [latin1("bin\xff\x00/#?% "), "bin%FF%00/%23%3F%25%20"],
    [Buffer.from("Grüße"), "Gr%C3%BC%C3%9Fe"],
    [latin1(""), ""],
  ] as const;
  await client.call("SELECT", 3);
  for (const [key, url] of keys) await client.call("SET", key, `at ${url}`);
  await client.call("SELECT", 0);
  for (const [, url] of keys) {
    await ui.visit(`#keys/3/${url}`);
    assert.equal(await field("Value").inputValue(), `at ${url}`);
  }
  await page.getByLabel("Search for keys").fill("\\xff");
  await page.getByText("1 key", { exact: true }).waitFor();
  await page.getByRole("button", { name: "bin\\xff\\x00" }).click();
  await page.waitForURL((url) => url.hash === `#keys/3/${keys[0][1]}`);
  await page.goBack();
  await page.getByRole("heading", { name: "(empty name)" }).waitFor();
});

test(
  "editing a string preserves line ends, binary bytes, JSON formatting, TTL and lease",
  program,
  async () => {
    const { client, page } = ui;
    await client.call("SET", "text", "\ufeffone\r\ntwo\nthree\rfour\r\n", "PXAT", 4e12);
    await ui.visit("#keys/0/text");
    await replace("one", "1\nnew");
    await replace("four", "4");
    await save();
    assert.equal(await stored("text"), "\xef\xbb\xbf1\r\nnew\r\ntwo\nthree\r4\r\n");
    assert.equal(await client.call("PEXPIRETIME", "text"), 4e12);

    const json = '{"id":12345678901234567890, "price":1.50,"name":"\\u00e9","tags":[],"n":1}\r\n';
    const lease = String(await client.call("LEASE", "GRANT", 600_000));
    await client.call("LEASE", "SET", lease, "json", json);
    await ui.visit("#keys/0/json");
    assert.match(
      await field("Value").inputValue(),
      /^{\n {2}"id": 12345678901234567890,\n {2}"price": 1\.50,\n/,
    );
    await replace('"n": 1', '"n": 2,\n  "more": true');
    await replace("[]", '["a"]');
    await save();
    assert.equal(await stored("json"), json.replace('"n":1', '"n":2, "more":true').replace("[]", '["a"]'));
    assert.deepEqual(await client.call("LEASE", "KEYS", lease), ["json"]);

    await client.call("SET", "spaced", '{"a":1,  "b" : [1, 2]}');
    await ui.visit("#keys/0/spaced");
    await replace("{", "[{");
    await replace("}", "}]");
    await save();
    assert.equal(await stored("spaced"), '[{"a":1,  "b" : [1, 2]}]');

    const padding = "\xfe".repeat(4_096);
    await client.call("SET", "binary", latin1(`${padding}\x00\\x41\r\n\xff`));
    await ui.visit("#keys/0/binary");
    await ui.button("Next").click();
    assert.equal(await field("Value").inputValue(), "00 5c 78 34 31 0d 0a ff");
    await replace("ff", "8");
    await page.getByText("Enter two hexadecimal digits").waitFor();
    await page.keyboard.type("0 81");
    await ui.button("Text").click();
    await replace("\\x00", "é");
    await save();
    assert.equal(await stored("binary"), `${padding}\xc3\xa9\\x41\r\n\x80\x81`);

    await client.call("SET", "long", "x".repeat(1_048_577));
    await ui.visit("#keys/0/long");
    assert.equal(await field("Value").isEditable(), false);
  },
);

test("editing an element preserves TTLs and other elements, and loses no update", program, async () => {
  const { client, page } = ui;
  const edit = async (text: string, inputs: Record<string, string>): Promise<void> => {
    await ui.button("Edit", ui.row(text).last()).click();
    for (const [name, value] of Object.entries(inputs)) await field(name).fill(value);
  };
  await client.call("HSET", "hash", "visits", 1, latin1("name\xff"), "a\r\nb");
  await client.call("HPEXPIREAT", "hash", 4e12, "FIELDS", 1, latin1("name\xff"));
  await ui.visit("#keys/0/hash");
  await page.getByRole("columnheader", { name: "TTL" }).waitFor();
  await edit("name", { Value: "a\nbc" });
  await client.call("HINCRBY", "hash", "visits", 1);
  await ui.confirm("Save");
  await edit("bc", { Field: "visits" });
  await ui.expectRefusal("Save", "already exists");
  await edit("bc", { Field: "title" });
  await ui.confirm("Save");
  assert.deepEqual(await client.call("HGETALL", "hash"), ["visits", "2", "title", "a\r\nbc"]);
  assert.deepEqual(await client.call("HPEXPIRETIME", "hash", "FIELDS", 1, "title"), [4e12]);
  await edit("visits", { Value: "0" });
  await client.call("HINCRBY", "hash", "visits", 1);
  await ui.expectRefusal("Save", conflict);

  await client.call(
    "RPUSH",
    "list",
    "twin",
    ...Array.from({ length: 99 }, (_, i) => `e${i}`),
    "last",
    "twin",
  );
  await ui.visit("#keys/0/list");
  await ui.button("Next").click();
  await edit("last", { Element: "final" });
  await ui.confirm("Save");
  await ui.button("Remove", ui.row("twin")).click();
  await ui.confirm("Remove");
  assert.deepEqual(
    [await client.call("LINDEX", "list", 0), await client.call("LINDEX", "list", -1)],
    ["twin", "final"],
  );
  await edit("final", { Element: "lost" });
  await client.call("LPUSH", "list", "shifts the others");
  await ui.expectRefusal("Save", conflict);

  await client.call("SADD", "set", "only");
  await client.call("PEXPIREAT", "set", 4e12);
  await ui.visit("#keys/0/set");
  await edit("only", { Member: "other" });
  await ui.confirm("Save");
  assert.deepEqual(
    [await client.call("SMEMBERS", "set"), await client.call("PEXPIRETIME", "set")],
    [["other"], 4e12],
  );

  await client.call(
    "ZADD",
    "zset",
    "0.1",
    "ann",
    "inf",
    "bob",
    ...Array.from({ length: 3_000 }, (_, i) => [1, `m${i}`]).flat(),
  );
  await ui.visit("#keys/0/zset");
  await edit("ann", { Member: "anna" });
  await ui.confirm("Save");
  await page.getByLabel("Search members").fill("bob");
  await edit("bob", { Score: "many" });
  await ui.expectRefusal("Save", "not a valid float");
  await edit("bob", { Score: "-2" });
  await ui.confirm("Save");
  assert.deepEqual(await client.call("ZRANGE", "zset", 0, 1, "WITHSCORES"), ["bob", "-2", "anna", "0.1"]);
});

test("a stream is created and renamed, and its groups are managed", program, async () => {
  const { client, page } = ui;
  await client.call("SET", "taken", "x");
  await ui.visit("#keys");
  await ui.button("New key").click();
  await field("Name").fill("draft");
  await page.getByRole("dialog").getByLabel("Type").selectOption("stream");
  await field("Field").fill("item");
  await field("Value").fill("tea");
  await ui.button("Another field").click();
  await field("Field 2").fill("note");
  await ui.confirm("Create");
  await ui.button("Rename").click();
  await field("New name").fill("taken");
  await ui.expectRefusal("Rename", "already exists");
  await ui.button("Rename").click();
  await field("New name").fill("orders");
  await ui.confirm("Rename");
  await page.getByRole("button", { name: "orders stream" }).waitFor();
  await page.getByRole("heading", { name: "orders", exact: true }).waitFor();
  await ui.button("Set TTL").click();
  await page.getByLabel("TTL (leave empty").fill("7200");
  await ui.confirm("Save");
  await page.getByText(/^Expires in/).waitFor();
  const [[id, fields]] = (await client.call("XRANGE", "orders", "-", "+")) as [[string, string[]]];
  assert.deepEqual(fields, ["item", "tea", "note", ""]);

  await ui.button("Groups").click();
  await ui.button("New group").click();
  await field("Name").fill("billing");
  await page.getByLabel("Deliver the entries after").fill("0");
  await ui.confirm("Create");
  await client.call("XREADGROUP", "GROUP", "billing", "first", "STREAMS", "orders", ">");
  await ui.button("Reload").click();
  await ui.button("Claim").click();
  await field("New consumer").fill("second");
  await ui.confirm("Claim");
  assert.deepEqual(await client.call("XPENDING", "orders", "billing"), [1, id, id, [["second", "1"]]]);
  await ui.button("Ack").click();
  await ui.confirm("Acknowledge");
  await page.getByText("All delivered entries are acknowledged.").waitFor();
  await ui.button("Remove", ui.row("first")).click();
  await ui.confirm("Remove");
  await ui.row("first").waitFor({ state: "detached" });
  await ui.button("Set ID").click();
  await page.getByLabel("Deliver the entries after").fill("5-5");
  await ui.confirm("Set ID");
  await ui.row("5-5").first().waitFor();
  await ui.button("Destroy").click();
  await ui.confirm("Destroy");
  assert.deepEqual(await client.call("XINFO", "GROUPS", "orders"), []);
});
