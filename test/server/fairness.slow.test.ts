import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { slowness } from "../support/engine/work.ts";
import { Conversation, local } from "../support/server/conversation.ts";
import { fill } from "../support/server/fill.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { Neighbour } from "../support/server/neighbour.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { WorkClock } from "../support/server/turn-clock.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Whatever one client asks for, the others are served in between. */
const keys = 200_000;

test("KEYS over 200,000 keys yields to other clients, and returns all existing keys", async () => {
  await using node = await SpawnedNode.start();
  using client = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  await fill(client, keys);
  // Both are received in one piece: when the first is answered, the second has begun.
  client.send("*1\r\n$6\r\nDBSIZE\r\n*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n*1\r\n$6\r\nDBSIZE\r\n");
  assert.equal(await client.reply(), keys);
  let between = 0;
  while (client.buffered === 0 && between < 3) {
    assert.equal(await other.call("SET", `new:${between}`, "x"), "OK");
    if (client.buffered === 0) between++;
  }
  assert.equal(between, 3, "commands of another client that were answered before KEYS was");
  const [found, size] = await client.replies(2);
  const listed = new Set(found as string[]);
  assert.equal(listed.size, (found as string[]).length, "no key twice");
  for (let i = 0; i < keys; i++) assert.ok(listed.has(`key:${i}`), `key:${i}`);
  assert.ok(Number(size) >= keys + 3);
});

test("commands that scan a whole large collection yield to other clients, and SORT writes no log", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(folder.path);
  using client = await RawClient.connect(node.port);
  const count = limits.elementsAtOnce * 12;
  const numbers = Array.from({ length: count }, (_, i) => `${(i * 7919) % count}`);
  await client.call("SADD", "s", ...numbers);
  await client.call("RPUSH", "l", ...numbers);
  const logged = async (): Promise<string> =>
    /aof_current_size:\d+/.exec(String(await client.call("INFO", "persistence")))![0];
  const before = await logged();
  assert.equal(((await client.call("SORT", "l")) as string[]).length, count);
  assert.equal(await logged(), before);
  const neighbour = await Neighbour.moveIn(node.port);
  for (const words of [
    ["SORT", "l"],
    ["SORT_RO", "s", "ALPHA"],
    ["SINTER", "s", "s"],
    ["ZUNION", "1", "s"],
  ]) {
    // Takes the best of several attempts, because on a busy machine the neighbour may not be scheduled.
    // During one long event loop iteration it never gets three replies.
    let between = 0;
    for (let i = 0; i < 20 && between < 3; i++) {
      await neighbour.answeredAgain(1);
      const answered = neighbour.answered;
      assert.equal(((await client.call(...words)) as string[]).length, count);
      between = neighbour.answered - answered;
    }
    assert.ok(between >= 3, `${words}: ${between} answers`);
  }
  await neighbour.moveOut();
});

test("many KEYS at once take turns, and others are served between any two slices", async () => {
  await using node = await SpawnedNode.start();
  using client = await RawClient.connect(node.port);
  await fill(client, keys);
  const neighbour = await Neighbour.moveIn(node.port);
  await neighbour.answeredAgain(20);
  const listers = await Promise.all(Array.from({ length: 30 }, () => RawClient.connect(node.port)));
  const before = neighbour.answered;
  const lists = await Promise.all(listers.map((lister) => lister.call("KEYS", "none*such")));
  const answered = neighbour.answered - before;
  assert.ok(lists.every((list) => (list as string[]).length === 0));
  assert.ok(answered > 3 * (keys / limits.keysPerSlice), `${answered} answers meanwhile`);
  await neighbour.moveOut();
  for (const lister of listers) lister[Symbol.dispose]();
});

test("a client that leaves while its KEYS is answered leaves nothing behind", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await fill(client, keys);
  for (let i = 0; i < 5; i++) {
    using lister = await RawClient.connect(live.port);
    lister.send("*2\r\n$4\r\nKEYS\r\n$1\r\n*\r\n*1\r\n$6\r\nDBSIZE\r\n");
  }
  while (live.server.clients.size > 1) assert.equal(await client.call("DBSIZE"), keys);
  assert.equal(((await client.call("KEYS", "key:77?")) as string[]).length, 10);
});

test("FLUSHALL of a large database removes nothing key by key", async () => {
  await using node = await SpawnedNode.start();
  using client = await RawClient.connect(node.port);
  // Takes the best of several attempts, because other load on the machine varies.
  let share = Number.POSITIVE_INFINITY;
  for (let i = 0; i < 5 && share > 1 / 3; i++) {
    let startMs = performance.now();
    await fill(client, keys);
    const fillMs = performance.now() - startMs;
    startMs = performance.now();
    assert.equal(await client.call("FLUSHALL"), "OK");
    share = Math.min(share, (performance.now() - startMs) / fillMs);
  }
  // Less than a hundredth, if it is done in one step.
  assert.ok(share <= 1 / 3, `${share.toFixed(3)} of the time that filling it took`);
  assert.equal(await client.call("DBSIZE"), 0);
  await fill(client, 5_000);
  assert.equal(await client.call("DBSIZE"), 5_000);
});

test("DEBUG SLEEP keeps its own connection waiting, in order, and no other", async () => {
  await using node = await SpawnedNode.start();
  using sleeper = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  sleeper.send("*3\r\n$5\r\nDEBUG\r\n$5\r\nSLEEP\r\n$3\r\n0.4\r\n*1\r\n$6\r\nDBSIZE\r\n");
  let between = 0;
  while (sleeper.buffered === 0) {
    assert.equal(await other.call("SET", "k", "v"), "OK");
    between++;
  }
  assert.ok(between > 3, `${between} commands of another client were answered meanwhile`);
  assert.deepEqual(await sleeper.replies(2), ["OK", 1]);
});

type Words = readonly (string | number | Buffer)[];

/** What one client sends at once. */
interface Burden {
  readonly what: string;
  /** Data in addition to key:0, key:1 and so on. */
  readonly before?: readonly Words[];
  readonly commands: readonly Words[];
}

const huge = Buffer.alloc(limits.valueBytesMax, "v");
const times = (count: number, make: (i: number) => Words): Words[] =>
  Array.from({ length: count }, (_, i) => make(i));
const someKeys = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => `key:${(i * 7919) % keys}`);
const inTransaction = (commands: readonly Words[]): Words[] => [["MULTI"], ...commands, ["EXEC"]];

/** As many as are estimated to fit in the time limit. */
const burdens: readonly Burden[] = [
  {
    what: "LCS of values as long as may be",
    before: [["MSET", "a", "ab".repeat(1_000), "b", "ba".repeat(1_000)]],
    commands: times(20, () => ["LCS", "a", "b", "IDX"]),
  },
  {
    what: "SCAN with the largest COUNT",
    commands: times(100, () => ["SCAN", 0, "COUNT", 20_000]),
  },
  {
    what: "SCAN with a nasty pattern",
    before: [["SET", "a".repeat(60_000), "x"]],
    commands: times(5, () => ["SCAN", 0, "COUNT", 20_000, "MATCH", "*a*a*a*a*a*a*a*b"]),
  },
  { what: "KEYS with a nasty pattern", commands: times(3, () => ["KEYS", "*k*e*y*1*2*3*4*5*x"]) },
  {
    what: "MGET of 64 MiB",
    before: [["SET", "half", huge.subarray(limits.valueBytesMax / 2)]],
    commands: times(3, () => ["MGET", "half", "half"]),
  },
  { what: "SET of the largest value", commands: times(3, () => ["SET", "huge", huge]) },
  {
    what: "SETRANGE of the largest value",
    commands: times(10, (i) => ["SETRANGE", `r${i}`, huge.length - 1, "x"]),
  },
  {
    what: "COPY of the largest value",
    before: [["SET", "huge", huge]],
    commands: times(20, (i) => ["COPY", "huge", `c${i % 4}`, "REPLACE"]),
  },
  {
    what: "APPEND and EXPIRE to the largest value",
    before: [["SET", "huge", huge.subarray(1000)]],
    commands: times(20, (i) => (i % 2 === 0 ? ["APPEND", "huge", "x"] : ["EXPIRE", "huge", 1000])),
  },
  {
    what: "WATCH of 4,096 keys",
    commands: [["WATCH", ...someKeys(4_096)], ["UNWATCH"]],
  },
  { what: "DEL of 16,000 keys", commands: [["DEL", ...someKeys(16_000)]] },
  { what: "10^6 commands at once", commands: times(1_000_000, () => ["INCR", "n"]) },
  { what: "FLUSHALL", commands: [["FLUSHALL"]] },
  {
    what: "all members of a large set",
    before: times(keys / 5_000, (i) => ["SADD", "s", ...pairs(i * 5_000, 5_000)]),
    commands: times(3, () => ["SMEMBERS", "s"]),
  },
  {
    what: "a transaction of 10,000 SETs",
    commands: inTransaction(times(10_000, (i) => ["SET", `t${i}`, "v".repeat(32)])),
  },
  {
    what: "a transaction of LCS, as long as may be",
    before: [["MSET", "a", "ab".repeat(200), "b", "ba".repeat(200)]],
    commands: inTransaction(times(25, () => ["LCS", "a", "b"])),
  },
];

/**
 * Ten times the limit of an event loop iteration plus a command of 20 ms that overruns it. The margin covers cold
 * code, garbage collection, and the test network's copying of replies, which the OS normally does. Unbounded
 * work takes seconds. The `pause` benchmark measures how long iterations really take.
 */
const turnMsMax = 10 * (limits.turnMsMax + 20);

const filling = inOnePiece(times(keys / 5_000, (i) => ["MSET", ...pairs(i * 5_000, 5_000)]));

for (const { what, before = [], commands } of burdens) {
  test(`no event loop iteration exceeds its limit, and other clients are served in between: ${what}`, async () => {
    let longestMs = Number.POSITIVE_INFINITY;
    for (let round = 0; round < 3 && longestMs > turnMsMax; round++) {
      const clock = new WorkClock();
      const conversation = new Conversation(local, "calm", {}, clock);
      await conversation.open(1);
      conversation.take({ client: 0, sends: Buffer.concat([filling, inOnePiece(before)]) });
      const { replies } = conversation.clients[0]!;
      replies.length = 0;
      clock.longestTurnMs = 0;
      conversation.take({ client: 0, sends: inOnePiece(commands) });
      assert.equal(refusals(replies), 0);
      longestMs = Math.min(longestMs, clock.longestTurnMs / slowness());
    }
    assert.ok(longestMs <= turnMsMax, `a turn took ${longestMs.toFixed(1)} ms`);
  });
}

function pairs(from: number, count: number): string[] {
  return Array.from({ length: count }, (_, i) => [`key:${from + i}`, "x"]).flat();
}

function inOnePiece(commands: readonly Words[]): Buffer {
  return Buffer.concat(commands.map((words) => encodeRequest(words.map(argument))));
}

/** The errors among the replies, except those about a pattern that is too costly. */
function refusals(replies: readonly Buffer[]): number {
  return replies.filter((reply) => reply.includes("TOO_LARGE") && !reply.includes("pattern")).length;
}

function argument(word: string | number | Buffer): string | Buffer {
  return typeof word === "number" ? String(word) : word;
}
