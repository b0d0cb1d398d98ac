import assert from "node:assert/strict";
import { test } from "node:test";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();
const editor = () => ui.page.getByRole("textbox", { name: "Document", exact: true });

async function replace(old: string, typed: string): Promise<void> {
  const text = await editor().inputValue();
  assert.ok(text.includes(old), old);
  await editor().fill(text.replace(old, typed));
}

async function save(): Promise<void> {
  await ui.button("Save").click();
  await ui.confirm("Overwrite");
}

async function expectRefusal(error: string): Promise<void> {
  await ui.button("Save").click();
  await ui.expectRefusal("Overwrite", error);
}

test("editing a document preserves its numbers, member order, markup and TTL", program, async () => {
  const { client, page } = ui;
  const text = '{"id":9007199254740993,"20":2.0,"3":"<img src=x onerror=alert(1)>","city":"Köln","n":1}';
  await client.call("JSON.SET", "doc", "$", text);
  await client.call("PEXPIREAT", "doc", 4e12);
  await ui.visit("#keys/0/doc");
  assert.match(
    await editor().inputValue(),
    /^{\n {2}"id": 9007199254740993,\n {2}"20": 2\.0,\n {2}"3": "<img/,
  );
  assert.equal(await page.locator(".editor img").count(), 0);
  await replace('"n": 1', '"n": 1e2');
  await ui.openView("Console");
  await page.goBack();
  await save();
  await replace("100.0", "[100.0]");
  await save();
  assert.equal(await client.call("JSON.GET", "doc"), text.replace('"n":1', '"n":[100.0]'));
  assert.equal(await client.call("PEXPIRETIME", "doc"), 4e12);
});

async function expectConflict(notice: string): Promise<void> {
  await save();
  await ui.page.getByText(notice).waitFor();
}

test("bad JSON and concurrent changes save nothing and keep the edit", program, async () => {
  const { client, page } = ui;
  await client.call("JSON.SET", "doc", "$", '{"a":1,"b":2}');
  await ui.visit("#keys/0/doc");
  await replace("2", "two");
  await expectRefusal('Line 3: "b": two');
  await replace("two", "1 0");
  await expectRefusal('Line 3: "b": 1 0');
  await replace("1 0", "3");
  await client.call("JSON.SET", "doc", "$.a", "5");
  await expectConflict("Your edit was not saved");
  assert.equal(await client.call("JSON.GET", "doc"), '{"a":5,"b":2}');

  await ui.button("Undo").click();
  await until(async () => (await editor().inputValue()).includes('"a": 5'));
  await replace("2", "3");
  await client.call("SET", "doc", '{"a":5,"b":2}');
  await expectConflict("The value that you were editing is not available");
  assert.match(await page.getByLabel("Unsaved edit", { exact: true }).inputValue(), /"b": 3/);
  await ui.button("Discard").click();
  await page.getByRole("textbox", { name: "Value", exact: true }).waitFor();
});

test("invalid JSON in a string is refused, or saved as it was typed", program, async () => {
  const { client, page } = ui;
  const value = page.getByRole("textbox", { name: "Value", exact: true });
  for (const typed of ["1 0", "tr ue", "- 0"]) {
    await client.call("SET", "text", "[0]");
    await ui.visit("#keys/0/text");
    await value.fill(`[${typed}]`);
    await page.getByText("This is not valid JSON").waitFor();
    await ui.button("Save").click();
    assert.equal(await page.getByRole("dialog").count(), 0);
    await ui.button("Text").click();
    await save();
    assert.equal(await client.call("GET", "text"), `[${typed}]`);
  }
});

test("documents are created, filtered by type, measured and watched", program, async () => {
  const { client, page } = ui;
  await client.call("SET", "taken", "x");
  await ui.visit("#keys");
  const dialog = page.getByRole("dialog");
  await ui.button("New key").click();
  await dialog.getByLabel("Type").selectOption({ label: "json" });
  for (const [name, error] of [
    ["taken", "This key already exists"],
    ["doc", "Line 2: oops"],
  ] as const) {
    await dialog.getByLabel("Name").fill(name);
    await editor().fill("[1,\noops\n]");
    await ui.button("Create").click();
    await dialog.getByText(error).waitFor();
  }
  await editor().fill('{ "load": 2.0 }');
  await ui.confirm("Create");
  assert.equal(await client.call("JSON.GET", "doc"), '{"load":2.0}');
  await page.getByLabel("Type").selectOption({ label: "json" });
  await page.getByText("1 key", { exact: true }).waitFor();
  await page.getByRole("button", { name: "doc json" }).waitFor();

  await ui.openView("Memory");
  await ui.button("Analyze").click();
  await ui.row("doc").getByText("json", { exact: true }).waitFor();
  await ui.openView("Changes");
  await page.getByText("Watching database 0").waitFor();
  await client.call("JSON.NUMINCRBY", "doc", "$.load", 1);
  await ui.row("updated, json").getByText('{"load":3.0}').waitFor();
});

test("large documents are edited compactly, truncated, or not loaded", program, async () => {
  const { client, page } = ui;
  const nested = `${"[".repeat(30)}${"1,".repeat(30_000)}2${"]".repeat(30)}`;
  await client.call("JSON.SET", "nested", "$", nested);
  await ui.visit("#keys/0/nested");
  await replace("1,2", "1,3");
  await save();
  assert.equal(await client.call("JSON.GET", "nested"), nested.replace("1,2", "1,3"));

  await client.call("JSON.SET", "long", "$", JSON.stringify(Array(1_100).fill("ü".repeat(500))));
  await ui.visit("#keys/0/long");
  await page.getByText("so this value cannot be edited here").waitFor();
  assert.equal(await editor().isEditable(), false);

  // The first takes too much memory, and the second has too long a text.
  for (const string of ["x".repeat(17 * 2 ** 20), "\u0001".repeat(3 * 2 ** 20)]) {
    await client.call("JSON.SET", "huge", "$", JSON.stringify(string));
    await ui.visit("#keys/0/huge");
    await page.getByText("This document is too large to show").waitFor();
    await ui.button("Delete").waitFor();
  }
});
