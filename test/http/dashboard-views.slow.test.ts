import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();

/**
 * Enters lines in the console, and waits for `expected` below the echo of the last one that is executed. Echoes
 * and the output of earlier commands do not match.
 */
async function enter(lines: string, expected: string, executed = lines.split("\n").length): Promise<void> {
  const echoes = ui.page.getByRole("log").locator(".command");
  const last = echoes.nth((await echoes.count()) + executed - 1);
  await ui.page.getByLabel("Command").fill(lines);
  await ui.page.keyboard.press("Enter");
  await last.locator(":scope ~ :not(.command)", { hasText: expected }).waitFor();
}

async function isAnyClientBlocked(): Promise<boolean> {
  return String(await ui.client.call("CLIENT", "LIST")).includes("flags=b");
}

async function connectAs(name: string): Promise<RawClient> {
  const client = await RawClient.connect(ui.node.port);
  await client.call("CLIENT", "SETNAME", name);
  return client;
}

/** Returns the words in table cells that are split over several lines. */
function brokenWords(): Promise<string[]> {
  return ui.page.evaluate(`[...document.querySelectorAll("td, td *")].flatMap((element) =>
    [...element.childNodes].filter((node) => node instanceof Text).flatMap((node) =>
      [...node.data.matchAll(/\\w+/g)].filter(({ 0: word, index }) => {
        const range = new Range();
        range.setStart(node, index);
        range.setEnd(node, index + word.length);
        return new Set([...range.getClientRects()].map(({ top }) => top)).size > 1;
      }).map(([word]) => word)))`);
}

test("the console is one connection, with transactions, blocking commands and Pub/Sub", program, async () => {
  const { client, page } = ui;
  await ui.visit("#console");
  await enter('SET key "<b>\\xff\\r\\n"\nGET key', '"<b>\\xff\\r\\n"');
  await enter("INCRBY big 9007199254740993", "(integer) 9007199254740993");
  await enter("WATCH key\nMULTI\nDEL key", "QUEUED");
  await client.call("SET", "key", "changed");
  await enter("EXEC", "(nil)");
  await page.getByText("db 0 (TX)> EXEC").waitFor();
  await enter('GET "open\nDEL key', "Skipped the remaining commands (1).", 1);
  assert.equal(await client.call("GET", "key"), "changed");

  await enter("BLPOP jobs 0", "Waiting for the reply");
  await until(isAnyClientBlocked);
  await client.call("RPUSH", "jobs", "first job");
  await page.getByText('2) "first job"').waitFor();
  await enter("SELECT 2\nBLPOP jobs 0", "Waiting for the reply");
  await page.getByText("db 2> BLPOP").waitFor();
  await until(isAnyClientBlocked);
  await ui.button("Stop").click();
  await until(async () => !(await isAnyClientBlocked()));
  await enter("SUBSCRIBE news", "Listening for messages");
  await client.call("PUBLISH", "news", "extra");
  await page.getByText('3) "extra"').waitFor();
  await enter("UNSUBSCRIBE\nMONITOR", "Monitoring commands");
  await client.call("GET", "observed");
  await page.getByText('"GET" "observed"').waitFor();
  await ui.button("Stop").click();

  await page.getByLabel("Command").fill("hgeta");
  await page.keyboard.press("Tab");
  await page.getByText("HGETALL key").waitFor();
  await page.keyboard.press("ArrowUp");
  assert.equal(await page.getByLabel("Command").inputValue(), "MONITOR");
  for (const [lines, scope] of Object.entries({
    flushall: "all databases",
    flushdb: "database 2",
    "select 7\nflushdb": "database 7",
  })) {
    await page.getByLabel("Command").fill(lines);
    await page.keyboard.press("Enter");
    await page.getByRole("dialog").getByText(`deletes the keys of ${scope} `).waitFor();
    await ui.confirm("Cancel");
  }
  await enter("CLIENT INFO", " db=2 ");
  assert.equal(await client.call("EXISTS", "key"), 1);
});

test("clients are listed, filtered and disconnected", program, async () => {
  using worker = await connectAs("mail-worker");
  const blocked = worker.call("BLPOP", "jobs", 0).catch(() => "disconnected");
  await ui.visit("#clients");
  await ui.row("mail-worker").getByText("blocked").waitFor();
  await ui.page.getByLabel("Filter clients").fill("MAIL");
  await ui.page.getByText("1 Redis connection", { exact: true }).waitFor();
  await ui.button("Disconnect").click();
  await ui.confirm("Disconnect");
  assert.equal(await blocked, "disconnected");
});

test("a list of clients that shrinks shows its last page", program, async () => {
  using _stays = await connectAs("stays");
  {
    using crowd = new DisposableStack();
    for (let i = 0; i < 110; i++) crowd.use(await connectAs("leaves"));
    await ui.visit("#clients");
    await ui.button("Next").click();
    await ui.page.getByText("Page 2").waitFor();
  }
  await ui.row("stays").waitFor();
});

test("slow commands are complete and sortable, and omit the dashboard's reads", program, async (t) => {
  const { client, page } = ui;
  t.after(() => client.call("CONFIG", "SET", "slowlog-log-slower-than", 10_000, "slowlog-max-len", 128));
  await client.call("XGROUP", "CREATE", "queue", "workers", 0, "MKSTREAM");
  await client.call("CONFIG", "SET", "slowlog-log-slower-than", 0);
  await client.call("SLOWLOG", "RESET");
  await client.call("EVAL", "for i = 1, 5e6 do end", 0);
  await client.pipeline(Array.from({ length: 110 }, (_, i) => ["ECHO", i]));
  await ui.visit("#queues");
  await ui.row("workers").waitFor();
  const entries = (await client.call("SLOWLOG", "GET", -1)) as Reply[][];
  const polls = entries.filter((entry) => String(entry[5]) === "page");
  assert.deepEqual(
    polls.filter(([, , micros]) => Number(micros) < limits.slowPollMicros),
    [],
  );
  await ui.openView("Console");
  await enter("ECHO typed", "typed");
  await ui.openView("Slow commands");
  const first = page.locator("tbody tr").first();
  await first.getByText("ECHO typed").waitFor();
  await ui.button("Slowest").click();
  await first.getByText("5e6").waitFor();

  await client.call("CONFIG", "SET", "slowlog-max-len", 5_000);
  await client.pipeline(Array(5_000).fill(["EXISTS", ...Array(30).fill("k".repeat(128))]));
  await page.getByText("only its latest 500 entries are included").waitFor();
  await client.call("SLOWLOG", "RESET");
});

test("changes show a gap, a time only if it is known, and follow the filter", program, async () => {
  const { client, page } = ui;
  const fill = (count: number, value: string) =>
    client.pipeline(Array.from({ length: count }, (_, i) => ["SET", `old:${i}`, value]));
  const flushAndSet = (key: string) => client.pipeline([["FLUSHDB"], ["SET", key, 1]]);
  const timeOf = (key: string) => ui.row(key).locator("[data-name=Time]").innerText();
  await fill(10_100, "x");
  await ui.visit("#changes");
  await page.getByText("Watching database 0.").waitFor();
  await flushAndSet("after-gap");
  await ui.row("after-gap").waitFor();
  // This flush stays in the history, and is more than a response may buffer.
  await fill(5_000, "x".repeat(3_000));
  await ui.row("old:4999").waitFor();
  await flushAndSet("after-flush");
  await ui.row("after-flush").waitFor();
  await page.getByText("Not shown: 9,803 earlier changes.").waitFor();
  assert.equal(await ui.row("Changes are missing").count(), 1);

  await ui.button("Pause").click();
  await page.getByText("Paused.").waitFor();
  await client.call("SET", "while-paused", 1);
  await ui.button("Resume").click();
  assert.match(await timeOf("while-paused"), /^before \d/);
  await client.call("SET", "live", 1);
  assert.match(await timeOf("live"), /^\d/);

  for (const [prefix, key] of [
    ["mine:", "mine:1"],
    ["", "other"],
  ] as const) {
    await page.getByLabel("Key prefix").fill(prefix);
    await page.getByText("No changes yet.").waitFor();
    await page.getByText("Watching database 0.").waitFor();
    await client.call("MSET", "unrelated", 1, key, 1);
    await ui.row(key).waitFor();
    assert.equal(await ui.row("unrelated").count(), prefix === "" ? 1 : 0);
  }
});

test("locks and leases of Redis and etcd clients show their holders", program, async () => {
  const { client, page } = ui;
  const etcd = (path: string, body: object) =>
    fetch(`http://127.0.0.1:${ui.etcdPort}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  const ID = "7587869165835743499";
  await etcd("lease/grant", { ID, TTL: 600 });
  await etcd("election/campaign", { name: btoa("scheduler"), lease: ID, value: btoa("candidate-a") });
  await etcd("lease/keepalive", { ID });
  using holder = await connectAs("reporter");
  using waiter = await connectAs("standby");
  // The waiter has the lower lease ID, so its key comes first.
  const [waiting, holding] = [
    await client.call("LEASE", "GRANT", 600_000),
    await client.call("LEASE", "GRANT", 600_000),
  ];
  for (const one of [holder, waiter]) await one.call("SELECT", 5);
  await holder.call("LOCK", "TRY", "nightly", String(holding));
  const acquired = waiter.call("LOCK", "ACQUIRE", "nightly", String(waiting));

  await ui.visit("#locks");
  const lock = (name: string) => ui.row(name).filter({ hasText: "Release" });
  await lock("nightly").getByText("1 waiter").waitFor();
  assert.match(
    (await lock("nightly").textContent())!,
    /db 5.*reporter.*127\.0\.0\.1:\d+ on .*1 waiter.*standby/,
  );
  assert.match((await lock("scheduler").textContent())!, new RegExp(`candidate-a.*etcd client.*${ID}`, "s"));
  await ui.button("Release", lock("nightly")).click();
  await ui.confirm("Release");
  assert.equal(typeof (await acquired), "number");
  const hex = BigInt(ID).toString(16);
  await page.getByRole("link", { name: `scheduler/${hex}` }).waitFor();
  await ui.button("Revoke", ui.row(`hex ${hex}`)).click();
  await ui.confirm("Revoke");
  assert.equal(await client.call("LEASE", "TTL", ID), -2);
});

test("columns do not break words, next to a long value or on a phone", program, async () => {
  const { client, page } = ui;
  await ui.visit("#changes");
  await page.getByText("Watching database 0.").waitFor();
  await client.call("SET", "description", JSON.stringify(Array(20).fill({ compact: "many short words" })));
  await client.call("HSET", "profile", "description", "many short words ".repeat(100));
  const lastRows = {
    "#changes": ui.row("profile"),
    "#keys/0/profile": ui.button("Edit", ui.row("description")),
  };
  for (const [hash, lastRow] of Object.entries(lastRows)) {
    await page.evaluate(`location.hash = "${hash}"`);
    await lastRow.waitFor();
    for (const width of [1400, 800, 380]) {
      await page.setViewportSize({ width, height: 900 });
      assert.deepEqual(await brokenWords(), []);
      assert.ok((await page.evaluate<number>("document.documentElement.scrollWidth")) <= width);
    }
  }
});

test("the views open in a database of a confined user, and offer no other", program, async (t) => {
  const { page, client } = ui;
  await client.pipeline([
    ["SET", "private", 1],
    ["SELECT", 3],
    ["SET", "own", 1],
    ["SELECT", 0],
    ["ACL", "LOG", "RESET"],
  ]);
  await ui.visit("#keys");
  t.after(() => page.evaluate("sessionStorage.clear()"));
  await ui.logInAs("tenant", "~* +@all -info db=3,5,99");
  await page.getByText("own", { exact: true }).waitFor();
  await page.reload();
  for (const view of ["Keys", "Queues", "Memory", "Changes"]) {
    await ui.openView(view);
    const select = page.getByLabel("Database");
    assert.equal(await select.inputValue(), "3", view);
    assert.deepEqual(await select.getByRole("option").allTextContents(), ["db 3", "db 5"]);
  }
  await page.getByText("Watching database 3.").waitFor();
  await ui.openView("Console");
  await enter("KEYS *", "own");
  assert.doesNotMatch(String(await client.call("ACL", "LOG")), /database/);
});
