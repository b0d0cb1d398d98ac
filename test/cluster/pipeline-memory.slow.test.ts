import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { info } from "../support/server/cache-load.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

type Line = readonly string[];

const ids = ["n1", "n2", "n3"];
const freeBytes = 8_000_000;
const size = 1_000_000;
const count = 48;
const fill = "return redis.call('SETRANGE', KEYS[1], ARGV[1], 'x')";
const copy = "return redis.call('COPY', KEYS[1], KEYS[2])";
const source: Line = ["SETRANGE", "source", `${size}`, "x"];
/** Unlike `source`, this does not become sparse when it is repeated. */
const denseSource: Line = ["SET", "source", "v".repeat(size)];
/** One bit in each chunk of a bitmap of `size` bytes. */
const bitOffsets = Array.from({ length: size / 4_000 }, (_, i) => `${8 * (size - i * 4_000)}`);
const members: Line = ["SADD", "source", ...Array.from({ length: 900 }, (_, i) => `${i}`.padEnd(1_000, "m"))];

/** Each client has its own source, because a value that two clients fill in turn would become sparse. */
function fillAndRename(key: string): Line[] {
  const [client, index] = key.split(":");
  const own = `source:${client}`;
  const first = index === "0" ? [["SET", own, "v".repeat(size)]] : [];
  return [...first, ["SETRANGE", own, `${size}`, "x"], ["RENAME", own, key]];
}

/** Commands that store about `size` bytes at a key, and a command that precedes them. */
const loads: Readonly<Record<string, readonly [store: (key: string) => Line[], first?: Line]>> = {
  SET: [(key) => [["SET", key, "v".repeat(size)]]],
  SETBIT: [(key) => bitOffsets.map((offset) => ["SETBIT", key, offset, "1"])],
  BITFIELD: [(key) => [["BITFIELD", key, ...bitOffsets.flatMap((offset) => ["SET", "u8", offset, "1"])]]],
  "SETRANGE and RENAME": [fillAndRename],
  COPY: [(key) => [["COPY", "source", key]], denseSource],
  BITOP: [(key) => [["BITOP", "NOT", key, "source"]], source],
  "BITOP of a sparse bitmap": [
    (key) => [["BITOP", "NOT", key, "source"]],
    ["SETBIT", "source", `${8 * size}`, "1"],
  ],
  SUNIONSTORE: [(key) => [["SUNIONSTORE", key, "source"]], members],
  SORT: [(key) => [["SORT", "source", "BY", "nosort", "STORE", key]], members],
  MULTI: [(key) => [["MULTI"], ["SETRANGE", key, `${size}`, "x"], ["EXEC"]]],
  "a script with a larger argument": [
    (key) => [["EVAL", fill, "1", key, `${size}`]],
    ["EVAL", fill, "1", "a", "1"],
  ],
  "a script with a larger key": [
    (key) => [
      ["EVAL", copy, "2", "no", key],
      ["EVAL", copy, "2", "source", key],
    ],
    denseSource,
  ],
};

let cluster: Cluster;
let leader: RawClient;
let followerId: string;
let follower: RawClient;
let all: RawClient[];

before(async () => {
  // Memory held by a snapshot is in addition to the limit.
  cluster = await Cluster.startWith(["--snapshot-log-size", "0"], ...ids);
  for (const id of ids) await cluster.call(id, "EVAL", "return 1", "0");
  const leaderId = await cluster.leader("n1");
  followerId = ids.find((id) => id !== leaderId)!;
  all = await Promise.all(ids.map((id) => cluster.client(id)));
  leader = all[ids.indexOf(leaderId)]!;
  follower = all[ids.indexOf(followerId)]!;
});

after(() => cluster[Symbol.asyncDispose]());

async function empty(bytes: number = freeBytes): Promise<void> {
  for (const client of all) {
    await client.call("FLUSHALL");
    await client.call("CONFIG", "SET", "maxmemory", `${(await info(client, "used_memory_startup")) + bytes}`);
  }
}

/** Sends a load in one pipeline per client, and checks that it ends at most `excess` commands over the limit. */
async function check(name: string, clients: readonly RawClient[], excess: number): Promise<void> {
  const [store, first = ["DEL", "source"]] = loads[name]!;
  await empty();
  await Promise.all(
    clients.map((client, c) => {
      const lines = Array.from({ length: count / clients.length }, (_, i) => store(`${c}:${i}`));
      return client.pipeline([first, ...lines.flat()]);
    }),
  );
  const keys = Number(await leader.call("DBSIZE"));
  assert.ok(keys >= freeBytes / size - 2 && keys <= freeBytes / size + excess, `${keys} keys`);
}

for (const name of Object.keys(loads)) {
  test(`a pipeline of ${name} exceeds maxmemory by at most one command`, async () => {
    await check(name, [leader], 1);
    await check(name, [follower], 1);
    // A slow member may submit its share of the free memory, two commands, while the others use up all of it.
    await check(name, all, 1 + 2 * (all.length - 1));
  });
}

test("a pipeline of RESTORE with a compressed payload exceeds maxmemory by at most one command", async () => {
  await empty();
  await leader.call(...source);
  const payload = await leader.callForBytes("DUMP", "source");
  assert.ok(payload.length < size / 50);
  await leader.pipeline(Array.from({ length: count }, (_, i) => ["RESTORE", `${i}`, "0", payload]));
  assert.ok(Math.abs(Number(await leader.call("DBSIZE")) - freeBytes / size) <= 1);
});

let scripts = 0;

/** Returns calls of a new script that has stored one byte so far, and now stores `bytes` with the same arguments. */
async function mispredicted(bytes: number): Promise<(key: string) => Line> {
  const script = `return redis.call('SETRANGE', KEYS[1], redis.call('GET', 'size'), 'x')${" ".repeat(scripts++)}`;
  await leader.call("SET", "size", "0");
  for (const client of all) await client.call("EVAL", script, "1", "size:probe");
  await leader.call("SET", "size", `${bytes}`);
  return (key) => ["EVAL", script, "1", key];
}

const wrappers: Readonly<Record<string, (call: Line, i: number, session: string) => Line[]>> = {
  "in a pipeline": (call) => [call],
  "in MULTI": (call) => [["MULTI"], call, ["EXEC"]],
  "in a session": (call, i, session) => [["SESSION", "ID", session, `${i + 1}`, "1", ...call]],
};

for (const [name, wrap] of Object.entries(wrappers)) {
  test(`scripts ${name} that store more than predicted exceed maxmemory by at most one`, async () => {
    for (const clients of [[leader], [follower], all]) {
      await empty();
      const call = await mispredicted(size);
      await Promise.all(
        clients.map(async (client, c) => {
          const session = String(await client.call("SESSION", "OPEN", "60000"));
          await client.pipeline(
            Array.from({ length: count }, (_, i) => wrap(call(`${c}:${i}`), i, session)).flat(),
          );
        }),
      );
      const keys = Number(await leader.call("DBSIZE")) - 2;
      assert.ok(keys >= freeBytes / size - 3 && keys <= freeBytes / size + 1, `${keys} keys`);
      for (const client of all) assert.equal(Number(await client.call("DBSIZE")) - 2, keys);
    }
  });
}

test("copies of a value that a script made larger than predicted exceed maxmemory by at most one", async () => {
  for (const isChain of [false, true])
    for (const client of [leader, follower]) {
      await empty();
      // A member admits many COPY commands at once only after they have proved to be fast.
      await client.pipeline(Array.from({ length: 2_000 }, (_, i) => ["COPY", `absent${i}`, "copy"]));
      const call = (await mispredicted(size))("0");
      const copies = Array.from({ length: count }, (_, i) => ["COPY", `${isChain ? i : 0}`, `${i + 1}`]);
      await client.pipeline([call, ...copies]);
      const keys = Number(await leader.call("DBSIZE")) - 2;
      assert.ok(keys >= freeBytes / size - 3 && keys <= freeBytes / size + 1, `${keys} keys`);
    }
});

test("many connections exceed maxmemory by at most one command", async () => {
  const clients = await Promise.all(Array.from({ length: count }, () => cluster.client(followerId)));
  for (const name of ["SET", "BITFIELD", "MULTI"]) await check(name, clients, 1);
});

test("far from the limit, pipelined commands share log entries", async () => {
  await empty(1e9);
  const entries = () => info(leader, "rdb_changes_since_last_save");
  const before = await entries();
  const lines = Array.from({ length: 500 }, (_, i) => [
    ["SETBIT", `b${i}`, "1000", "1"],
    ["COPY", `b${i}`, `c${i}`],
    ["EVAL", fill, "1", `s${i}`, "100"],
    ["EVAL", `return redis.call('SET', 'k${i}', ${i})`, "0"],
  ]);
  await leader.pipeline(lines.flat());
  const added = (await entries()) - before;
  assert.ok(added > 0 && added < 40, `${added} entries`);
});

test("with an eviction policy, a pipeline waits for eviction and gets no error", async () => {
  await empty();
  await leader.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await until(async () => String(await follower.call("CONFIG", "GET", "maxmemory-policy")).endsWith("lru"));
  for (const client of [leader, follower]) {
    await client.call("FLUSHALL");
    const lines = Array.from({ length: count }, (_, i) => [["SETRANGE", `${i}`, `${size}`, "x"], ["DBSIZE"]]);
    for (const reply of await client.pipeline(lines.flat()))
      assert.ok(reply === size + 1 || Number(reply) <= freeBytes / size + 1, String(reply));
  }
});

test("a cache rolls back scripts that store far more than predicted, but no others", async () => {
  await empty();
  const call = await mispredicted(12 * size);
  const keys = Array.from({ length: 16 }, (_, i) => `${i}`);
  const small = ["EVAL", fill, "1", "small", "100"];
  await follower.call(...small);
  const replies = await follower.pipeline(keys.flatMap((key) => [call(key), small, ["EXISTS", ...keys]]));
  for (let i = 0; i < replies.length; i += 3) {
    assert.equal(Number(replies[i + 1]), 101);
    // The fourth value exceeds the free memory plus the margin of 32 MiB.
    assert.ok(Number(replies[i + 2]) <= 4, `${replies[i + 2]} values`);
  }
});

test("a cache accepts predictable scripts that store many times its size", async () => {
  const length = count / all.length;
  const replies = await Promise.all(
    all.map((client, c) =>
      client.pipeline(Array.from({ length }, (_, i) => ["EVAL", fill, "1", `${c}:${i}`, `${size}`])),
    ),
  );
  assert.deepEqual(new Set(replies.flat().map(Number)), new Set([size + 1]));
});

test("writes that wait for a write that times out fail with it", async () => {
  await empty();
  for (const id of ids) if (id !== followerId) await cluster.kill(id);
  const replies = await follower.pipeline(
    Array.from({ length: count }, (_, i) => ["SETBIT", `${i}`, "99999999", "1"]),
  );
  assert.match(String(replies.at(-1)), /^-CLUSTERDOWN earlier writes/);
});
