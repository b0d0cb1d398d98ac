import assert from "node:assert/strict";
import { test } from "node:test";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";

const ui = new Dashboard();

test("a Bloom filter shows how full it is, and tests items", program, async () => {
  const { client, page } = ui;
  await client.call("BF.INSERT", "seen", "CAPACITY", "2", "EXPANSION", "700", "ITEMS", "a", "b", "grün");
  await ui.visit("#keys/0/seen");
  await page.getByRole("button", { name: "seen bloom" }).waitFor();
  await page.getByRole("cell", { name: "1,402" }).waitFor();
  assert.deepEqual(await page.locator(".key tbody td").allInnerTexts(), ["3", "1,402", "2", "700"]);
  for (const [item, answer] of Object.entries({ grün: "probably been added", c: "not been added" })) {
    await page.getByRole("textbox", { name: "Test an item" }).fill(item);
    await page.getByText(answer).waitFor();
  }
});
