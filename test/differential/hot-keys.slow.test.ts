import assert from "node:assert/strict";
import { test } from "node:test";
import type { Address } from "../../src/base/address.ts";
import { slotCount } from "../../src/protocol/key-slot.ts";
import { Cluster } from "../support/cluster.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { converse, type Lines, testBesideRedis } from "../support/server-harness.ts";
import { until } from "../support/until.ts";

const start = (options: string): string => `hotkeys start ${options}`;
/** Tries each list of options from the initial state. */
const tried = (options: Lines): Lines =>
  options.flatMap((one) => [start(one), "hotkeys stop", "hotkeys reset"]);
const numbers = [
  "",
  "x",
  "-1",
  "0",
  "1",
  "1.5",
  "64",
  "65",
  "1000000",
  "1000001",
  "2147483647",
  "2147483648",
];

testBesideRedis(
  {
    "the states of HOTKEYS": [
      ...[
        "hotkeys",
        "hotkeys nonsense",
        "hotkeys get x",
        "hotkeys stop x",
        "hotkeys reset x",
        "hotkeys help x",
      ],
      ...["hotkeys get", "hotkeys stop", "hotkeys reset", "info hotkeys", start("metrics 1 cpu")],
      ...["info hotkeys", start("metrics 1 net"), start("nonsense"), "hotkeys reset", "config resetstat"],
      ...[
        "hotkeys stop",
        "hotkeys stop",
        "info hotkeys",
        start("metrics 0"),
        "info hotkeys",
        "hotkeys reset",
      ],
      ...["hotkeys get", "multi", start("metrics 1 cpu"), "hotkeys stop", "hotkeys reset", "exec"],
      `eval "return redis.pcall('hotkeys', 'get')" 0`,
    ],
    "the options of HOTKEYS START": tried([
      ...["", "metrics", "count 1 metrics 1 cpu", "metrics 1", "metrics 2 cpu", "metrics 3 cpu net cpu"],
      ...["METRICS 2 Net CPU", "metrics 2 cpu cpu", "metrics 2 net net", "metrics 1 x", "metrics 2 x cpu"],
      ...["metrics x cpu", "metrics 1 cpu net", "metrics 2 cpu count 1", "metrics 1 cpu count 1 count 2"],
      ...["count", "duration", "sample", "slots"].flatMap((name) =>
        numbers.map((n) => `metrics 1 cpu ${name} ${n}`),
      ),
    ]),
  },
  redis8,
);

/** Masks the times in the replies to HOTKEYS GET, and the keys that are ordered by them. */
function withoutTimes(transcript: string): string {
  return transcript
    .replace(/(by-cpu-time-us\r\n)\*\d+\r\n(?:\$\d+\r\n[^\r]*\r\n:\d+\r\n)*/g, "$1")
    .replace(/(-[um]s\r\n):\d+/g, "$1")
    .replace(/^.*?\+begin\r\n/s, "");
}

async function assertSame(theirs: number, ours: Address, lines: Lines): Promise<void> {
  for (const protocol of [2, 3]) {
    const said = [`hello ${protocol}`, `eval "return {ok='begin'}" 0`, ...lines];
    const actual = await converse(ours.port, said, ours.host);
    assert.equal(withoutTimes(actual), withoutTimes(await converse(theirs, said)));
  }
}

/** The keys differ in their totals, because the order of equal ones is undefined. */
const workload: Lines = [
  ...[
    `set {a}big ${"x".repeat(500)}`,
    "get {a}big",
    "get {a}big",
    "get missing",
    "mget {a}big {a}other {a}big",
  ],
  ...["rpush list 1 2 3", "lrange list 0 -1", "incr list", "del list", "ping", "spublish channel text"],
  ...[`eval "return redis.call('get', KEYS[1])" 1 script ${"y".repeat(200)}`, "watch watched-key", "unwatch"],
];
const runOf = (options: string): Lines => [start(options), ...workload, "hotkeys stop", "hotkeys get"];

test("HOTKEYS GET has the fields and the byte counts of Redis", redis8, async () => {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  const runs = [
    "metrics 2 cpu net",
    "metrics 1 cpu",
    "metrics 1 net count 2",
    "metrics 1 net sample 2147483647",
  ];
  await assertSame(theirs.port, { host: "127.0.0.1", port: ours.port }, runs.flatMap(runOf));
});

test("SLOTS works as in Redis Cluster", redis8, async () => {
  await using theirs = await startRedis8("--cluster-enabled", "yes");
  await using ours = await Cluster.start("n1", "n2");
  using admin = await RawClient.connect(theirs.port);
  await admin.call("cluster", "addslotsrange", 0, slotCount - 1);
  await until(async () => String(await admin.call("cluster", "info")).includes("cluster_state:ok"));
  const invalid = [
    "0",
    "x",
    "16385 1",
    "2 1",
    "1 -1",
    "1 x",
    "1 16384",
    "2 1 1",
    "3 1 1 x",
    "1 1 slots 1 2",
    "1 1 2",
  ];
  // The slot of {a} is 15495.
  const valid = ["1 15495", "6 15495 3 0 2 1 16383 count 1", "1 15495 sample 2147483647", "1 0"];
  await assertSame(theirs.port, ours.addressOf("n2"), [
    ...tried(invalid.map((slots) => `metrics 1 net slots ${slots}`)),
    ...valid.flatMap((slots) => runOf(`metrics 2 cpu net slots ${slots}`)),
  ]);
});
