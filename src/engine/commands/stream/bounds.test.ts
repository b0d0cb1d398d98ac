import assert from "node:assert/strict";
import { test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { withLimits } from "../../../../test/support/with-limits.ts";

/**
 * Creates a stream with the entries 1 to 250 and the group "g". The returned `run` executes one command line.
 */
function withEntries(value = "v"): { readonly client: EngineClient; run(line: string): string } {
  const client = newestClient();
  for (let id = 1; id <= 250; id++) client.run("XADD", "s", id, "field", value);
  client.run("XGROUP", "CREATE", "s", "g", 0);
  return { client, run: (line) => client.run(...line.split(" ")) };
}

const countIds = (reply: string): number => reply.match(/\d-0"/g)?.length ?? 0;

test("new entries and claims are returned in limited batches, and pending entries all at once or not at all", () => {
  const { run } = withEntries();
  withLimits({ atOnceWorkMax: 308_000 }, () => {
    const readNew = (): number => countIds(run("XREADGROUP GROUP g ann STREAMS s >"));
    assert.deepEqual([readNew(), readNew(), readNew()], [102, 102, 46]);
    assert.match(run("XREADGROUP GROUP g ann STREAMS s 0"), /^-TOO_LARGE XREADGROUP would take longer/);
    assert.match(run("XPENDING s g - + 1"), /, 1\]\]$/);
    run("XDEL s 7");
    assert.equal(countIds(run("XREADGROUP GROUP g ann COUNT 100 STREAMS s 0")), 100);
    assert.match(run("XAUTOCLAIM s g bob 0 0 COUNT 1000 JUSTID"), /^\["64-0".*\["7-0"\]\]$/);
  });
});

test("XINFO STREAM FULL lists a bounded number of entries", () => {
  const { run } = withEntries();
  withLimits({ atOnceWorkMax: 60_000 }, () => {
    assert.match(run("XINFO STREAM s FULL COUNT 0"), /^\["length", 250/);
    run("XREADGROUP GROUP g ann COUNT 20 STREAMS s >");
    assert.match(run("XINFO STREAM s FULL COUNT 0"), /^-TOO_LARGE XINFO STREAM would take longer/);
    assert.match(run("XINFO STREAM s FULL"), /^\["length", 250/);
  });
});

for (const line of [
  "XRANGE s - +",
  "XREAD STREAMS s 0",
  "XREADGROUP GROUP h ann STREAMS s >",
  "XREADGROUP GROUP g ann STREAMS s 0",
  "XAUTOCLAIM s g bob 0 0 COUNT 250",
  `XCLAIM s g bob 0${" 1".repeat(250)}`,
  "XINFO STREAM s FULL COUNT 0",
])
  test(`${line.slice(0, 36)} stops when the bytes of its entries exhaust the transaction's work limit`, () => {
    const { client, run } = withEntries("v".repeat(5_000));
    run("XGROUP CREATE s h 0");
    run("XREADGROUP GROUP g ann STREAMS s >");
    withLimits({ transactionWorkMax: 400_000, transactionWorkMin: 400_000 }, () => {
      const [reply] = client.transaction(line.split(" "));
      assert.ok(reply!.length < 500_000, `${reply!.length} bytes`);
    });
    assert.match(run("XPENDING s h"), /^\[0,/);
  });

/** With the entries 1, 2 and 150 pending, and 201 to 250 not delivered yet: the reply, the length, and how many stay pending. */
const trimmings: readonly (readonly [string, string])[] = [
  ["XTRIM s KEEPREF MAXLEN 10", "240 10 3"],
  ["XTRIM s MAXLEN 10 DELREF", "240 10 0"],
  ["XTRIM s MINID 150 DELREF", "149 101 1"],
  ["XTRIM s MAXLEN 10 ACKED", "197 53 3"],
  ["XTRIM s MAXLEN ~ 120 ACKED", "130 120 3"],
  ["XTRIM s MAXLEN ~ 120 LIMIT 150 ACKED", "98 152 3"],
  ["XTRIM s MINID ~ 130 ACKED", "127 123 3"],
  ["XADD s DELREF MAXLEN 1 300 a b", '"300-0" 1 0'],
  ["XTRIM s ACKED DELREF MAXLEN 1", "-ERR syntax error 250 3"],
];
for (const [line, expected] of trimmings)
  test(line, () => {
    const { run } = withEntries();
    run("XREADGROUP GROUP g ann COUNT 200 STREAMS s >");
    for (let id = 3; id <= 200; id++) if (id !== 150) run(`XACK s g ${id}`);
    assert.equal(`${run(line)} ${run("XLEN s")} ${/\d+/.exec(run("XPENDING s g"))}`, expected);
    assert.match(run("XINFO STREAM s"), /"max-deleted-entry-id", "0-0"/);
  });

test("only entries from the first pending one on count towards the trim limit", () => {
  const { run } = withEntries();
  run("XREADGROUP GROUP g ann COUNT 200 NOACK STREAMS s >");
  run("XREADGROUP GROUP g ann STREAMS s >");
  withLimits({ atOnceWorkMax: 60_000 }, () => {
    assert.deepEqual([run("XTRIM s MAXLEN 20 DELREF"), run("XTRIM s MAXLEN 0 DELREF")], ["230", "20"]);
  });
});

test("an exact trim with DELREF or ACKED is completed, or refused without a change", () => {
  const { client, run } = withEntries();
  run("XREADGROUP GROUP g ann COUNT 200 NOACK STREAMS s >");
  run("XREADGROUP GROUP g ann STREAMS s >");
  const before = client.reply("DUMP", "s");
  withLimits({ atOnceWorkMax: 60_000 }, () => {
    for (const line of [
      "XTRIM s MAXLEN 19 DELREF",
      "XTRIM s MINID 232 DELREF",
      "XTRIM s MAXLEN 40 ACKED",
      "XADD s DELREF MAXLEN 20 300 a b",
    ])
      assert.match(run(line), /^-TOO_LARGE an exact trim with /, line);
    assert.deepEqual(client.reply("DUMP", "s"), before);
    assert.equal(run("XADD s DELREF MAXLEN 21 300 a b"), '"300-0"');
    assert.equal(run("XLEN s"), "21");
  });
});
