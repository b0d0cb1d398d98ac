import assert from "node:assert/strict";
import { test } from "node:test";
import type { Overview } from "../../src/http/api.ts";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();
const field = (name: string) => ui.page.getByLabel(name, { exact: true });

test("the input of every view survives view changes, but not a logout", program, async () => {
  await ui.client.call("SET", "banner", "old");
  await ui.visit("#keys/0/banner");
  await field("Value").fill("new");
  await ui.logInAs("ann", "~* +@all");
  const inputs = Object.entries({
    ...{ Console: "Command", Clients: "Filter clients", Locks: "Filter locks" },
    ...{ Changes: "Key prefix", Keys: "Search for keys" },
  });
  const expectInputs = async (textOf: (view: string) => string): Promise<void> => {
    for (const [view, name] of inputs) {
      await ui.openView(view);
      assert.equal(await field(name).inputValue(), textOf(view));
    }
  };
  for (const [view, name] of inputs) {
    await ui.openView(view);
    await field(name).fill(view);
  }
  await expectInputs((view) => view);
  assert.equal(await field("Value").inputValue(), "new");
  await ui.button("Log out ann").click();
  await ui.page.getByText("1 unsaved edit will be discarded.").waitFor();
  await ui.confirm("Log out");
  await expectInputs(() => "");
  assert.equal(await field("Value").inputValue(), "old");
});

test("an edit survives other keys, a rename, and changes by other clients", program, async () => {
  const { client, page } = ui;
  await client.call("MSET", "first", "a", "second", "b");
  await ui.visit("#keys/0/first");
  await ui.button("Hex").click();
  await field("Value").fill("41 4");
  await page.getByRole("button", { name: "second" }).click();
  await page.getByRole("heading", { name: "second" }).waitFor();
  await field("Value").fill("mine");
  await page.getByRole("link", { name: "first" }).click();
  await page.getByText("Enter two hexadecimal digits").waitFor();
  await ui.button("Rename").click();
  await field("New name").fill("third");
  await ui.confirm("Rename");
  await page.getByRole("heading", { name: "third" }).waitFor();
  assert.equal(await field("Value").inputValue(), "41 4");
  await ui.button("Reload").click();
  await ui.confirm("Discard");
  assert.equal(await field("Value").inputValue(), "61");

  await client.call("SET", "second", "theirs");
  await page.getByRole("link", { name: "second" }).click();
  await page.getByText("The stored value has changed").waitFor();
  assert.equal(await field("Current value").inputValue(), "theirs");
  await ui.openView("Clients");
  await client.call("DEL", "second");
  await page.goBack();
  assert.equal(await field("Unsaved edit").inputValue(), "mine");
  const [question] = await Promise.all([page.waitForEvent("dialog"), page.reload()]);
  assert.equal(question.type(), "beforeunload");
});

test("the Back button asks before it discards the input of a dialog", program, async () => {
  const { page } = ui;
  await ui.visit("#clients");
  await ui.openView("Keys");
  await ui.button("New key").click();
  await field("Value").fill("typed");
  const goBack = (answer: "accept" | "dismiss") =>
    Promise.all([page.waitForEvent("dialog").then((one) => one[answer]()), page.evaluate("history.back()")]);
  await goBack("dismiss");
  await page.waitForURL(/#keys$/);
  assert.equal(await field("Value").inputValue(), "typed");
  await goBack("accept");
  await field("Filter clients").waitFor();
});

test("a latency line connects rare writes, and has a gap only for an outage", program, async () => {
  const { page } = ui;
  // Five minutes of history, with a write every 20 seconds and an outage of one minute.
  const nowMs = 1_700_000_000_000;
  const samples = Array.from({ length: 300 }, (_, second) => {
    const ms = second % 20 === 0 ? 3 : null;
    const atMs = nowMs - 1_000 * (300 - second);
    return { atMs, commands: 0, errors: 0, writeMs: ms, slowWriteMs: ms, diskMs: ms };
  }).toSpliced(110, 60);
  await page.route("**/api/overview*", async (route) => {
    const overview = (await (await route.fetch()).json()) as Overview;
    await route.fulfill({ json: { ...overview, nowMs, samples } });
  });
  await ui.visit("#cluster");
  await page.getByText("3 ms 15 s ago").first().waitFor();
  // Counts the runs of pixel columns that contain the first member's green.
  const countSegments = `{
    const canvas = document.querySelectorAll("canvas")[1];
    Array.from({ length: canvas?.width }, (_, x) => +canvas.getContext("2d").getImageData(x, 0, 1, canvas.height)
      .data.some((red, i, all) => i % 4 === 0 && all[i + 1] - red > 60 && all[i + 3] > 100))
      .join("").match(/1+/g)?.length }`;
  await until(async () => (await page.evaluate(countSegments)) === 2);
  await page.unrouteAll({ behavior: "wait" });
});
