import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Overview } from "../../src/http/api.ts";
import { program } from "../support/browser.ts";
import { Dashboard } from "../support/dashboard.ts";
import { until } from "../support/until.ts";

const ui = new Dashboard();

async function run(...lines: readonly string[]): Promise<void> {
  for (const line of lines)
    assert.match(String(await ui.client.call(...line.split(" "))), /^(?:OK|\d+)$/, line);
}

/** Waits until the cells of an index's row, joined by " | ", match a pattern. */
function shows(name: string, cells: RegExp): Promise<void> {
  return until(
    async () => cells.test((await ui.row(name).getByRole("cell").allTextContents()).join(" | ")),
    50,
  );
}

async function nextOverview(): Promise<Overview> {
  return (await ui.page.waitForResponse(/api\/overview/)).json();
}

test("indexes are listed with their documents, memory, failures and builds", program, async () => {
  const heading = ui.page.getByRole("heading", { name: "Search indexes" });
  await ui.visit("#cluster");
  await ui.page.getByRole("heading", { name: "Members" }).waitFor();
  assert.deepEqual([await heading.count(), "indexes" in (await nextOverview())], [0, false]);

  await run("FT.CREATE <b>bücher</b> PREFIX 2 book: é: SCHEMA year NUMERIC", "HSET book:1 year 1999");
  await shows("<b>bücher</b>", /HASH · book:\*, é:\* \| 1 \| [\d.]+ (?:bytes|KiB) \| none \| complete$/);
  await run("HSET é:2 year unknown");
  await shows("bücher", / \| 1é:2: .+ \| complete$/);
  await run(...[3, 4, 5, 6, 7, 8].map((book) => `HSET book:${book} year soon`));
  await shows("bücher", / \| 7book:8: .+book:4: .+and 2 more \| complete$/);
  await run("HSET book:8 year 2001", "DEL book:3 book:4 book:5 book:6");
  await shows("bücher", / \| 2book:7: .+é:2: .+ \| complete$/);
  assert.match(String(await ui.client.call("FT.INFO", "<b>bücher</b>")), /last indexing error key,book:7,/);

  const textOf = (note: number): string => Array.from({ length: 40 }, (_, at) => `${note}x${at}`).join(" ");
  await ui.client.pipeline(Array.from({ length: 5_000 }, (_, i) => ["HSET", `note:${i}`, "text", textOf(i)]));
  const lines = ["FT.CREATE notes PREFIX 1 note: SCHEMA text TEXT", "CONFIG SET maxmemory 1"];
  await ui.client.pipeline(lines.map((line) => line.split(" ")));
  await shows("notes", /: \d\d? % paused at maxmemory$/);
  await run("CONFIG SET maxmemory 0");
  await shows("notes", / \| 5,000 \| .* \| complete$/);

  await run("FT.DROPINDEX notes", "FT.DROPINDEX <b>bücher</b>");
  await heading.waitFor({ state: "detached" });
});

test("a long list is truncated, and begins with the indexes that have failures", program, async () => {
  const create = (i: number): string => `FT.CREATE index${i} PREFIX 1 ${i}: SCHEMA n NUMERIC`;
  await run(...Array.from({ length: limits.overviewIndexesMax }, (_, i) => create(i)));
  await ui.visit("#cluster");
  await ui.row("index99").waitFor();
  assert.equal((await nextOverview()).hasMoreIndexes, undefined);
  await run(create(999), "HSET 999:a n unknown");
  await ui.page.getByText("There are more indexes.").waitFor();
  await ui.page.locator("tbody tr:first-child", { hasText: "index999" }).waitFor();
  assert.equal(await ui.row("index").count(), 1 + limits.overviewIndexesMax);
});

test("a user sees only the indexes for which it may execute FT.INFO", program, async () => {
  await run(
    "FT.CREATE mine PREFIX 1 own: SCHEMA a TAG",
    "FT.CREATE shared PREFIX 2 own: other: SCHEMA a TAG",
  );
  await ui.visit("#cluster");
  await ui.row("shared").waitFor();
  await ui.logInAs("reader", "%R~own:* +info +ft.info");
  await ui.row("shared").waitFor({ state: "detached" });
  assert.deepEqual(
    (await nextOverview()).indexes?.map(({ name }) => name),
    ["mine"],
  );
  await run("ACL SETUSER reader -ft.info");
  await ui.row("mine").waitFor({ state: "detached" });
  await ui.page.getByRole("heading", { name: "Members" }).waitFor();
});
