import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { siblingSuffixOf } from "../../src/protocol/sibling-suffix.ts";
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
  assert.deepEqual(await page.locator("td.heading a").allInnerTexts(), [name, name]);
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

test("each count links to its jobs, and a running job shows its worker and attempt", program, async () => {
  const { page } = ui;
  await using client = new KvClient(`127.0.0.1:${ui.node.port}`);
  const [name, group] = ["what?dead", "a=b/c"];
  const jobs = client.jobs<string>(name);
  const running = await jobs.add("<i>slow</i>");
  await jobs.add("scheduled", { delay: 3_600_000 });
  await client.call("XGROUP", "CREATE", name, group, "0");
  await client.call("XREADGROUP", "GROUP", group, "worker-7", "STREAMS", name, ">");
  await client.call("XCLAIM", name, group, "worker-7", 0, running, "RETRYCOUNT", 3);
  const [, [scheduled]] = (await client.call("XRANGE", name, "-", "+")) as [unknown, [string]];
  await client.call("XCLAIM", name, group, "kvorum:delayed", 0, scheduled, "RETRYCOUNT", 2);
  await client.call(
    "ZADD",
    `${name}${siblingSuffixOf(name, `delayed:${group}`)}`,
    Date.now() + 7_230_000,
    scheduled,
  );
  for (let i = 0; i < 25; i++) await jobs.add(`job ${i}`);
  await jobs.add("unread", { delay: 3_630_000 });

  const list = page.locator("section", { has: page.getByRole("heading", { name: / jobs$/ }) });
  const shows = (expected: readonly string[]): Promise<void> =>
    until(async () => {
      const rows = await list.locator("tbody tr").allInnerTexts();
      return (
        rows.length === expected.length &&
        rows.every((row, i) => row.replace(/\s+/g, " ").endsWith(expected[i]!))
      );
    }, 50);
  await ui.visit("#queues");
  await ui.row(name).locator(".jobs.running").click();
  await shows(['s 3 "<i>slow</i>"']);
  assert.match(String(await list.locator("tbody tr").allInnerTexts()), /worker-7\s+[\d.]+ m?s\s/);
  await page.locator(".jobs.delayed").click();
  await shows([' 2 "scheduled"', ' 0 "unread"']);
  await page.locator(".jobs.waiting").click();
  const waiting = Array.from({ length: 25 }, (_, i) => ` 0 "job ${i}"`);
  await shows(waiting.slice(0, 20));
  await ui.button("Next").click();
  await shows(waiting.slice(20));
  // Jobs that the group receives meanwhile leave a later page too.
  await client.call("XREADGROUP", "GROUP", group, "worker-7", "COUNT", 23, "STREAMS", name, ">");
  await shows(waiting.slice(23));
});

test("a running job shows the name and host of its client", program, async () => {
  await using client = new KvClient(`127.0.0.1:${ui.node.port}`, { name: "mailer" });
  const release = Promise.withResolvers<void>();
  await using _worker = startWorker(client, "mail", () => release.promise);
  using _release = { [Symbol.dispose]: release.resolve };
  await client.jobs("mail").add("welcome");
  await ui.visit("#queues/0/mail");
  await ui.page.locator(".jobs.running").click();
  await ui.row("welcome").getByText(`mailer on ${hostname()}`).waitFor();
});

test("an empty later page does not deny the dead letters before it", program, async () => {
  const dead = `q${siblingSuffixOf("q", "dead")}`;
  await ui.client.pipeline(Array.from({ length: 21 }, (_, i) => ["XADD", dead, `${i + 1}-0`, "group", "g"]));
  await ui.visit("#queues/0/q");
  await ui.button("Next").click();
  await ui.client.call("XDEL", dead, "1-0");
  await ui.page.getByText("The list ends before this page.").waitFor();
});

test(
  "one confirmation retries 1,000 dead letters, and another deletes those of one group",
  program,
  async () => {
    const { page } = ui;
    await using client = new KvClient(`127.0.0.1:${ui.node.port}`);
    const jobs = client.jobs<number>("bulk");
    const dead = `bulk${siblingSuffixOf("bulk", "dead")}`;
    await Promise.all(Array.from({ length: 1_000 }, (_, i) => jobs.add(i)));
    {
      await using _ = startWorker(client, "bulk", () => Promise.reject(new Error("down")), {
        backoff: [],
        concurrency: 50,
      });
      await until(async () => (await jobs.deadLetters.size()) === 1_000);
    }
    for (const group of ["gone", "other", "other"])
      await client.call("XADD", dead, "*", "job", "1-1", "group", group, "payload", "1");

    await ui.visit("#queues/0/bulk");
    await ui.logInAs("operator", "~* +@read +@scripting +time +@write -xdel");
    await ui.button("Retry all").click();
    await ui.confirm("Retry all");
    await page.getByText(/^NOPERM User operator has no permissions to run the 'xdel' command\s*$/).waitFor();
    assert.deepEqual(await jobs.counts("g"), { waiting: 0, delayed: 0, running: 0, dead: 1_000 });
    assert.equal(await page.getByText("may or may not").count(), 0);
    await client.call("ACL", "SETUSER", "operator", "+xdel");
    await ui.button("Retry all").click();
    await page.getByText("all pages (1,003 dead letters)").waitFor();
    await client.call("CLIENT", "PAUSE", 60_000, "WRITE");
    await ui.confirm("Retry all");
    await ui.openView("Keys");
    await page.getByText("Retry all in bulk is running").getByRole("link").click();
    await client.call("CLIENT", "UNPAUSE");
    await page.getByText("Retried 1,000 dead letters of all groups.").waitFor();
    await page
      .getByText("3 dead letters could not be retried: the group of the dead letter no longer exists")
      .waitFor();
    assert.deepEqual(await jobs.counts("g"), { waiting: 1_000, delayed: 0, running: 0, dead: 0 });

    await showsCounts("Removed groups", "0 0 0 3");
    await client.call("XGROUP", "CREATE", "bulk", "other", "$");
    await showsCounts("Removed groups", "0 0 0 1");
    await page.locator(".jobs.dead").first().click();
    await page.getByText("Jobs of the group other").waitFor();
    await ui.button("Delete all").click();
    await page.getByText("all pages (2 dead letters)").waitFor();
    await ui.confirm("Delete all");
    await page.getByText("Deleted 2 dead letters of the group other.").waitFor();
    await page.getByText("There are no dead letters.").waitFor();
    assert.equal(await jobs.deadLetters.size(), 1);
  },
);
