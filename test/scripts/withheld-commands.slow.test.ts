import "../support/new-command.ts";
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { previousRelease } from "../../src/engine/version.ts";
import { startNode } from "../../src/node/index.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { untilSettled } from "../support/sharded-tools.ts";
import { ShardedCluster } from "../support/shards.ts";

type Words = readonly (string | number)[];
/** Executes a command, and returns its reply or error as text. */
type Send = (...words: Words) => Promise<string>;

const unknown = "ERR Unknown Redis command called from script";
const call = "return redis.call(unpack(ARGV))";
const library = `#!lua name=calls
redis.register_function('call', function(keys, args) return redis.call(unpack(args)) end)`;

const held = previousRelease.engineVersion;
const reason = "'shout' needs a newer release than engine-version-max allows on";

async function checkCommands(send: Send, key: string): Promise<void> {
  const explained = [
    call,
    "return redis.pcall(unpack(ARGV))",
    "local failure = redis.pcall(unpack(ARGV)) redis.pcall('incr') error('failed: ' .. failure.err)",
  ];
  const shout = ["SHOUT", key];
  assert.match(await send(...shout), new RegExp(reason));
  assert.match(await send("FCALL", "call", 1, key, ...shout), new RegExp(reason));
  for (const script of explained)
    assert.match(await send("EVAL", script, 1, key, ...shout), new RegExp(reason));
  const evaluate = (script: string) => send("EVAL", script, 1, key, ...shout);
  assert.match(await evaluate("return redis.acl_check_cmd(unpack(ARGV))"), /'shout' needs a newer/);
  assert.equal(await evaluate("return redis.pcall(unpack(ARGV)).err"), unknown);
  for (const other of ["'misspelled'", "'incr'"])
    assert.doesNotMatch(await evaluate(`redis.pcall(unpack(ARGV)) redis.call(${other})`), /release/);
}

/** Checks a plain connection in both protocols, with transactions and with errors inside of other replies. */
async function checkConnection(client: RawClient, key: string): Promise<void> {
  const send: Send = async (...words) => String(await client.call(...words));
  const shout = ["SHOUT", key];
  const twice = "local failure = redis.pcall(unpack(ARGV)) return {'a', failure, failure, 'z'}";
  const error = `-${unknown} \\(${reason} [^)]+\\)`;
  await send("FUNCTION", "LOAD", "REPLACE", library);
  for (const protocol of [2, 3]) {
    await send("HELLO", protocol);
    await checkCommands(send, key);
    const transaction = async (...words: Words) =>
      String((await client.pipeline([["MULTI"], words, ["EXISTS", key], ["EXEC"]])).at(-1));
    assert.match(await transaction(...shout), new RegExp(reason));
    assert.match(await transaction("EVAL", twice, 1, key, ...shout), new RegExp(`^a,${error},${error},z,0$`));
  }
}

function sendWith(client: KvClient): Send {
  return (name, ...words) => client.call(String(name), ...words).then(String, String);
}

for (const memory of [false, true])
  test(`a held node ${memory ? "without" : "with"} a log names the hold to every kind of client`, async () => {
    await using node = await startNode({ memory, engineVersionMax: held, restListen: 0 });
    using raw = await RawClient.connect(node.port, node.host);
    await checkConnection(raw, "key");
    await using client = new KvClient(formatAddress(node));
    await checkCommands(sendWith(client), "key");
    await checkCommands(async (...words) => {
      const response = await fetch(node.rest.url, { method: "POST", body: JSON.stringify(words) });
      const { result, error } = (await response.json()) as Record<string, string>;
      return String(error ?? result);
    }, "key");
  });

test("a follower names the hold for keys of its own shard and of another", async () => {
  await using cluster = await ShardedCluster.start(3, { "engine-version-max": String(held) });
  await cluster.split();
  await untilSettled(cluster);
  const leader = await cluster.leaderOf(0);
  const follower = cluster.idsOf(0).find((id) => id !== leader)!;
  using raw = await cluster.client(follower);
  await using client = new KvClient(formatAddress(cluster.addressOf(follower)));
  for (const key of ["{b}", "{a}"]) {
    await checkConnection(raw, key);
    await checkCommands(sendWith(client), key);
  }
});
