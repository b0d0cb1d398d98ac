import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { applyTransaction } from "../../src/engine/executor/apply-transaction.ts";
import { encodeTransaction } from "../../src/engine/executor/transaction.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { PendingWork } from "../../src/replica/write/pending-work.ts";
import { argumentsOf, commandOf, decode, newestClient, show } from "../support/engine/harness.ts";
import { DurableRun } from "../support/replica/durable-run.ts";

const none = Number.POSITIVE_INFINITY;
const times = (length: number, text: (i: number) => string): string[] =>
  Array.from({ length }, (_, i) => text(i));
const large = "v".repeat(100_000);
const members = (count: number, prefix = ""): string =>
  times(count, (i) => `${prefix}${i}${"m".repeat(100)}`).join(" ");

/** Submits all commands before the first is applied. Returns the first word of each reply. */
async function pipeline(t: TestContext, lines: string[], allowance = [50_000, none]): Promise<string[]> {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  // Otherwise, copies wait until the member has measured the duration of one.
  t.mock.method(PendingWork.prototype, "admits", () => true);
  const scriptMemory = { isLimited: true, limitsDeliveries: true, allowance: () => allowance };
  const calls = lines.map((line) => Object.assign(run.client(), { scriptMemory }).call(...line.split(" ")));
  return (await Promise.all(calls)).map((reply) => reply.split(/\s/)[0]!);
}

const loads: readonly (readonly [source: string, writes: string[], copy: string])[] = [
  ["a string", [`SET a ${large}`], "COPY a @"],
  ["a string", [`SET a ${large}`], "COPY a @ DB 1"],
  ["a string", [`SET a ${large}`], "BITOP NOT @ a"],
  ["a string", [`SET v1 ${large}`, "RPUSH a 1"], "SORT a GET v* STORE @"],
  ["a set", [`SADD a ${members(700)}`], "SUNIONSTORE @ a"],
  ["a set that needs time slices", [`SADD a ${times(30_000, String).join(" ")}`], "SUNIONSTORE @ a"],
  ["a sorted set", [`ZADD a ${members(700, "1 ")}`], "ZRANGESTORE @ a 0 -1"],
  ["a geo index", [`GEOADD a ${members(700, "1 1 ")}`], "GEORADIUS a 1 1 1 km STORE @"],
  [
    "an uneven stream",
    [...times(900, () => "XADD a * f 1"), `XADD a * f ${large}`, "XADD a * f 1"],
    "COPY a @",
  ],
];

for (const [source, writes, copy] of loads)
  test(`${copy} stops at maxmemory if ${source} is written after its admission`, async (t) => {
    const replies = await pipeline(t, [
      ...writes,
      ...times(3, (i) => copy.replace("@", `b${i}`)),
      "DEL b0 b1 b2",
    ]);
    assert.match(replies.slice(-4).join(" "), /^:[1-9]\d* -OOM -OOM :[01]$/);
  });

test("a cache rejects only large copies, and only above the hard limit", async (t) => {
  const lines = [`MSET a ${large} small 1`, "COPY a b", "COPY a c", "COPY a d", "COPY small e"];
  assert.deepEqual(await pipeline(t, lines, [none, 150_000]), ["+OK", ":1", ":1", "-OOM", ":1"]);
});

test("failed, replaced and deleted copies do not count, and a script's copy counts once", async (t) => {
  const round = ["COPY a b", "COPY a b DB 0", "COPY a b REPLACE", "DEL b"];
  const lines = [`SET a ${large}`, ...round, ...round, "EVAL redis.call('COPY','a','c') 0", "COPY a d"];
  assert.doesNotMatch(` ${(await pipeline(t, lines, [150_000, none])).join(" ")}`, / -/);
});

const backlog = [...times(1_000, () => "XADD a * f 1"), ...times(3, (i) => `XGROUP CREATE a g${i} 0`)];
const reads = (options = ""): string[] => times(3, (i) => `XREADGROUP GROUP g${i} c ${options}STREAMS a >`);

for (const options of ["", "COUNT 0 ", "COUNT 1 COUNT -1 "])
  test(`XREADGROUP ${options}stops at the hard limit if the stream is written after its admission`, async (t) => {
    const replies = await pipeline(
      t,
      [...backlog, ...reads(options), "XGROUP DELCONSUMER a g1 c"],
      [0, 50_000],
    );
    assert.deepEqual(replies.slice(-4), ["*1", "-OOM", "-OOM", ":0"]);
  });

test("XREADGROUP works above the soft limit, and above the hard limit if it adds little", async (t) => {
  assert.deepEqual((await pipeline(t, [...backlog, ...reads()], [0, none])).slice(-3), ["*1", "*1", "*1"]);
  const small = [
    "g0 c STREAMS a >",
    "g1 c COUNT 100 STREAMS a >",
    "g1 c STREAMS a 0",
    "g2 c NOACK STREAMS a >",
  ];
  const lines = [...backlog, reads()[0]!, "XADD a * f 1", ...small.map((rest) => `XREADGROUP GROUP ${rest}`)];
  assert.deepEqual((await pipeline(t, lines, [0, 50_000])).slice(-4), ["*1", "*1", "*1", "*1"]);
});

test("a transaction with copies is executed or rejected as a whole", () => {
  const client = newestClient();
  const { executor } = client.engine;
  client.run("SET", "a", large);
  const out = new ReplyWriter();
  const limit = ["KVORUM", "SCRIPTGROWTH", 50_000, none];
  executor.execute(commandOf(limit), argumentsOf(limit), 0, out);
  for (const key of ["b", "c"]) {
    const queued = ["INCR n", `COPY a ${key}1`, `COPY a ${key}2`].map((line) => {
      const { bytes, from, to } = argumentsOf(line.split(" "));
      return { db: 0, bytes: Buffer.from(bytes.subarray(from, to)) };
    });
    applyTransaction(executor, encodeTransaction([], queued), out, () => {});
  }
  assert.match(show(decode(out)[2]!), /^-EXECABORT .* OOM /);
  assert.deepEqual([client.reply("DBSIZE"), client.reply("INCR", "n")], [4, 2]);
});

test("a forwarded script that is logged in parts stops at the hard limit", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.close());
  const session = (await run.client().call("SESSION", "OPEN", "60000")).slice(1, -2);
  const link = Object.assign(run.client(), {
    scriptMemory: { isLimited: true, limitsDeliveries: true, allowance: () => [none, -1] },
    sessionPrefix: argumentsOf(["SESSION", "ID", session, "1", "1"]),
  });
  const value = "v".repeat(limits.wholeArgumentBytesMax + 1);
  // Growth in proportion to the request does not count.
  const script = "for i = 1, 50 do redis.call('SET', i, ARGV[1]) end";
  assert.match(await link.call("EVAL", script, "0", value), /^-OOM/);
});
