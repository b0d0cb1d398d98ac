import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { startWorker } from "../client/workers.ts";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();

/** Waits until the row of a group shows these numbers of waiting, delayed, running and dead jobs. */
function showsCounts(group: string, counts: string): Promise<void> {
  return until(async () => (await ui.row(group).locator(".jobs").allInnerTexts()).join(" ") === counts, 50);
}

test("a queue shows its counts and dead letters, which can be retried and deleted", program, async () => {
  const { page } = ui;
  await using client = new KvClient(`127.0.0.1:${ui.node.port}`);
  const name = "mäils}";
  const jobs = client.jobs<string>(name);
  await client.stream("events").add({ kind: "login" });
  const [first] = [await jobs.add("<b>first</b>"), await jobs.add("second")];
  await jobs.add("later", { delay: 3_600_000 });
  {
    const error = new Error("<img src=x> failed", { cause: new Error("connect ECONNREFUSED") });
    await using _ = startWorker(client, name, () => Promise.reject(error), { backoff: [] });
    await until(async () => (await jobs.deadLetters.size()) === 2);
  }
  await client.call("XGROUP", "CREATE", name, "billing", "$");
  await jobs.add("new");

  await ui.visit("#keys");
  await ui.openView("Queues");
  await showsCounts("billing", "1 0 0 0");
  assert.deepEqual(await page.getByRole("table").getByRole("link").allInnerTexts(), [name, name]);
  assert.match(String(await ui.row("billing").textContent()), /\d m?s$/);
  await page.getByRole("link", { name }).first().click();
  await until(async () => (await page.locator(".jobs").allInnerTexts()).join(" ") === "1 0 0 0 1 1 0 2", 50);
  await ui.row("<b>first</b>").getByText("<img src=x> failed").first().click();
  await ui
    .row("<b>first</b>")
    .locator("pre", { hasText: /^Error: connect ECONNREFUSED\s+at / })
    .waitFor();

  await ui.button("Retry", ui.row("<b>first</b>")).click();
  await ui.confirm("Retry");
  await ui.button("Delete", ui.row("second")).click();
  await ui.confirm("Delete");
  await page.getByText("There are no dead letters.").waitFor();
  assert.deepEqual(
    await client
      .call("XPENDING", name, "g", "-", "+", 9, "kvorum:returned")
      .then((rows) => String(rows).split(",")[0]),
    first,
  );
  assert.deepEqual(await jobs.counts("g"), { waiting: 2, delayed: 1, running: 0, dead: 0 });
  await showsCounts("billing", "1 0 0 0");

  await page.getByRole("link", { name: "stream" }).click();
  await page.getByRole("link", { name: "job queue" }).waitFor();
});
