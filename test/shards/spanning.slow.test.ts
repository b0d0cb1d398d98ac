import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/index.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import { shardScopeOf } from "../../src/protocol/commands/sharding.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { call } from "../../src/replica/caller.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

// Sends each command that spans shards in every possible way. It must either have the same reply and effect as in
// a cluster that was never split, or fail and change nothing.

type Words = readonly (string | Buffer)[];
type Send = (client: RawClient, words: Words, db: number) => Promise<unknown>;

const [low, low2] = keysInSlots(0, 8191, 2) as [string, string];
const [high] = keysInSlots(8192, 16_383) as [string];
const keys = [low, high, low2];
const documents = [low, high].map((key) => `{${key}}document`);
const [lowDocument, highDocument] = documents as [string, string];
const pairs = keys.flatMap((key) => [key, "new"]);
/** The SHA-1 digests of the scripts `return 1`, `return 2` and `return 3`. */
const [cached, added, cachedAtHome] = [1, 2, 3].map((n) =>
  createHash("sha1").update(`return ${n}`).digest("hex"),
) as [string, string, string];
const body = "redis.call('SELECT', ARGV[1]) return redis.call(unpack(ARGV, 2))";
const libraryOf = (name: string): string =>
  `#!lua name=${name}\nredis.register_function('${name}', function(_, ARGV) ${body} end)`;

/** The arguments of the commands that need others than a list of keys, or none. */
const samples: Record<string, Words> = {
  mset: pairs,
  "json.mget": [highDocument, low, lowDocument, "$.key"],
  "json.mset": [lowDocument, "$", "1", highDocument, "$", "2"],
  msetex: ["3", ...pairs],
  keys: ["*"],
  scan: ["0"],
  swapdb: ["1", "2"],
  "script|load": ["return 2"],
  "script|exists": [cached, added, cachedAtHome],
  "function|load": [libraryOf("added")],
  "function|delete": ["run"],
};

const ways: Readonly<Record<string, Send>> = {
  directly: (client, words) => client.call(...words),
  "in MULTI": (client, words) => transact(client, words),
  "in MULTI with a key": (client, words) => transact(client, ["GET", high], words),
  "in a script": (client, words, db) => client.call("EVAL", body, 0, db, ...words),
  "in a script with a key": (client, words, db) => client.call("EVAL", body, 1, high, db, ...words),
  "in a read-only script": (client, words, db) => client.call("EVAL_RO", body, 0, db, ...words),
  "in a script in MULTI": (client, words, db) => transact(client, ["EVAL", body, "0", `${db}`, ...words]),
  "in a function": (client, words, db) => client.call("FCALL", "run", 0, db, ...words),
  async "in a script that selects the database"(client, words, db) {
    await client.call("SELECT", 0);
    return client.call("EVAL", body, 0, db, ...words);
  },
  async "after READONLY"(client, words) {
    await client.call("READONLY");
    return client.call(...words);
  },
};

let unsplit: ShardedCluster;
let sharded: ShardedCluster;
let redirecting: ShardedCluster;
before(async () => {
  const start = (redirect: string) => ShardedCluster.start(1, { redirect });
  [unsplit, sharded, redirecting] = await Promise.all([start("forward"), start("forward"), start("moved")]);
  await Promise.all([sharded.split(), redirecting.split()]);
  using client = await unsplit.client("n1");
  await client.call("FUNCTION", "LOAD", libraryOf("added"));
  samples["function|restore"] = [await client.callForBytes("FUNCTION", "DUMP")];
});
after(() => Promise.all([unsplit, sharded, redirecting].map((cluster) => cluster[Symbol.asyncDispose]())));

/** Returns the reply to the last command of a transaction, or the error of EXEC. */
async function transact(client: RawClient, ...queued: Words[]): Promise<unknown> {
  for (const words of [["MULTI"], ...queued]) await client.call(...words);
  const reply = await client.call("EXEC");
  return Array.isArray(reply) ? reply.at(-1) : reply;
}

function isError(reply: unknown): boolean {
  return typeof reply === "string" && reply.startsWith("-");
}

/** Executes commands in one shard, without routing. */
function inShard(cluster: ShardedCluster, id: string, ...lines: Words[]): Promise<unknown[]> {
  return Promise.all(lines.map((words) => call(cluster.nodes.get(id)!.replica, words)));
}

function ownerOf(cluster: ShardedCluster, key: string): string {
  return (key === high || key === highDocument) && cluster !== unsplit ? "n1.1" : "n1";
}

async function reset(cluster: ShardedCluster): Promise<void> {
  const flushes = [["FLUSHALL"], ["SCRIPT", "FLUSH"], ["FUNCTION", "FLUSH"]];
  const loads = [
    ["SCRIPT", "LOAD", "return 1"],
    ["FUNCTION", "LOAD", libraryOf("run")],
  ];
  await Promise.all([
    ...[...cluster.nodes.keys()].map((id) => inShard(cluster, id, ...flushes, ...loads)),
    ...keys.map((key) => inShard(cluster, ownerOf(cluster, key), ["SET", key, key])),
    ...documents.map((key) =>
      inShard(cluster, ownerOf(cluster, key), ["JSON.SET", key, "$", `{"key":"${key}"}`]),
    ),
    inShard(cluster, "n1", ["EVAL", body, "0", "1", "MSET", low, "1", high, "2"]),
  ]);
  // A script that only one shard has must count as missing.
  if (cluster !== unsplit) await inShard(cluster, "n1", ["SCRIPT", "LOAD", "return 3"]);
}

/** The value of each key with the scripts and functions of its shard, and the values in database 1. */
function stateOf(cluster: ShardedCluster): Promise<unknown> {
  const code = [
    ["SCRIPT", "EXISTS", cached, added],
    ["FUNCTION", "LIST"],
  ];
  return Promise.all([
    ...keys.map((key) => inShard(cluster, ownerOf(cluster, key), ["GET", key], ...code)),
    ...documents.map((key) => inShard(cluster, ownerOf(cluster, key), ["JSON.GET", key])),
    inShard(cluster, "n1", ["EVAL", body, "0", "1", "MGET", ...keys]),
  ]);
}

/** Executes a command, and returns a result that does not depend on the order of keys or on chance. */
async function resultOf(
  { fullName, sharding }: Command,
  send: (words: Words) => Promise<unknown>,
): Promise<unknown> {
  const name = fullName.split("|");
  let reply = await send([
    ...name,
    ...(samples[fullName] ?? (sharding.request === "multi_shard" ? keys : [])),
  ]);
  if (isError(reply)) return reply;
  const found = new Set<unknown>();
  if (sharding.special === "random") {
    // Each of the two keys has a chance of at least 1 in 6.
    for (let i = 0; i < 200 && !(found.has(low) && found.has(high)); i++) found.add(await send(name));
    return [found.has(low), found.has(high)];
  }
  while (sharding.special === "cursor") {
    const [cursor, page] = reply as [string, string[]];
    for (const key of page) found.add(key);
    if (cursor === "0") return found;
    reply = await send([...name, cursor]);
  }
  return sharding.patternAt === undefined ? reply : (reply as string[]).toSorted();
}

async function outcomeOf(cluster: ShardedCluster, id: string, command: Command, db: number, send: Send) {
  await reset(cluster);
  using client = await cluster.client(id);
  await client.call("SELECT", db);
  return {
    result: await resultOf(command, (words) => send(client, words, db)),
    state: await stateOf(cluster),
  };
}

/** Redis' policies select commands too, so that a wrong scope cannot remove one from the test. */
function spans(command: Command): boolean {
  const { route, sharding, flags, fullName } = command;
  // FUNCTION STATS describes the member, and the ETCD commands are internal to the etcd API.
  if (route === "local" || fullName === "function|stats" || flags.includes("admin")) return false;
  // A sharded cluster has no search indexes: see search.slow.test.ts.
  if (command.group === "search") return false;
  return sharding.request !== undefined || ["shards", "home"].includes(shardScopeOf(command, 0));
}

for (const command of commands.filter(spans))
  test(`${command.fullName} is complete or fails`, async () => {
    const { isAtomic, repeatsAfterExec } = command.sharding;
    await reset(unsplit);
    const unchanged = await stateOf(unsplit);
    for (const db of [0, 1]) {
      const complete = await outcomeOf(unsplit, "n1", command, db, ways.directly!);
      assert.ok(!isError(complete.result), `add valid arguments to the samples: ${complete.result}`);
      for (const [way, send] of Object.entries(ways))
        for (const id of sharded.nodes.keys()) {
          const outcome = await outcomeOf(sharded, id, command, db, send);
          const label = `${way}, at ${id} in database ${db}: ${outcome.result}`;
          const mustSucceed = way === "directly" ? !isAtomic : repeatsAfterExec && way.startsWith("in MULTI");
          if (isError(outcome.result) && !mustSucceed) assert.deepEqual(outcome.state, unchanged, label);
          else assert.deepEqual(outcome, complete, label);
        }
      if (isAtomic) continue;
      await using client = new KvClient([formatAddress(redirecting.addressOf("n1"))], { database: db });
      const merged = await outcomeOf(redirecting, "n1", command, db, (_, words) => client.call(...words));
      assert.deepEqual(merged, complete, `merged by KvClient in database ${db}`);
    }
  });

test("SCRIPT LOAD has no effect in a transaction that is not executed", async () => {
  await reset(sharded);
  using client = await sharded.client("n1");
  await client.call("WATCH", high);
  await client.call("DEL", high);
  const unchanged = await stateOf(sharded);
  assert.equal(await transact(client, ["SCRIPT", "LOAD", "return 2"]), null);
  assert.match(String(await transact(client, ["SCRIPT", "LOAD", "return ("])), /^-ERR Error compiling/);
  assert.deepEqual(await stateOf(sharded), unchanged);
});

test("a transaction with SCRIPT LOAD names the command that cannot be forwarded", async () => {
  using client = await sharded.client("n1");
  const reply = await transact(client, ["SCRIPT", "LOAD", "return 2"], ["INFO"]);
  assert.match(String(reply), /'info' cannot be part of a transaction that needs all shards/);
});

test("a script covers its own shard only while redirect is moved", async () => {
  await reset(redirecting);
  const keysAt = async (id: string): Promise<unknown> => {
    using client = await redirecting.client(id);
    return await client.call("EVAL", body, 0, 0, "DBSIZE");
  };
  assert.deepEqual([await keysAt("n1"), await keysAt("n1.1")], [3, 2]);
  await redirecting.kill("n1");
  await (await redirecting.startNode("n1", { redirect: "forward" })).ready;
  await until(async () => /^-ERR DBSIZE needs all shards/.test(String(await keysAt("n1"))));
});
