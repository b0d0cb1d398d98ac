import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { show } from "../support/engine/harness.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { type Extreme, extremes, heapExtremes } from "./extremes.ts";

async function repliesAt(port: number, scripts: readonly Extreme[], limitMs = 100): Promise<string[]> {
  using client = await RawClient.connectForBytes(port);
  const replies: string[] = [];
  for (const { script } of scripts) {
    // Setting the limit also ends the reduction that follows an aborted script.
    await client.call("CONFIG", "SET", "busy-reply-threshold", String(limitMs));
    replies.push(show(await client.call("EVAL", script, "0")));
  }
  return replies;
}

function unexpected(scripts: readonly Extreme[], replies: readonly string[]): string[] {
  return scripts.flatMap(({ name, reply }, i) => {
    const isRight = typeof reply === "string" ? reply === replies[i] : reply.test(replies[i]!);
    return isRight ? [] : [`${name}: ${replies[i]!.slice(0, 200)}`];
  });
}

const startWithStack = (kib: number) =>
  SpawnedNode.startWith({ nodeOptions: [`--stack-size=${kib}`], runMsMax: 300_000 }, "--memory");

test("extreme scripts get the same replies with the smallest stack and with a large one", async () => {
  await using small = await startWithStack(limits.stackBytesMin / 1024);
  await using large = await startWithStack(4_000);
  const [first, second] = await Promise.all([
    repliesAt(small.port, extremes),
    repliesAt(large.port, extremes),
  ]);
  assert.deepEqual(unexpected(extremes, first), []);
  assert.deepEqual(second, first);
  assert.doesNotMatch(small.running.stderr, /JavaScript stack/);
});

test("scripts that fill their memory fit into the smallest heap", async () => {
  const nodeOptions = [`--max-old-space-size=${limits.heapBytesMin / 2 ** 20}`];
  await using node = await SpawnedNode.startWith({ nodeOptions, runMsMax: 300_000 }, "--memory");
  assert.deepEqual(unexpected(heapExtremes, await repliesAt(node.port, heapExtremes, 5_000)), []);
  assert.doesNotMatch(node.running.stderr, /JavaScript heap/);
});

test("Redis gives the replies that are marked as its own", redis, async () => {
  await using server = await startRedis();
  const scripts = extremes.filter(({ isAsInRedis }) => isAsInRedis);
  assert.deepEqual(unexpected(scripts, await repliesAt(server.port, scripts)), []);
});

test("a node with a small stack warns, and recursion does not depend on its stack", async () => {
  await using node = await startWithStack(300);
  await node.running.sees(/the JavaScript stack is smaller than 800 KiB/, "stderr");
  const scripts = extremes.filter(({ name }) =>
    /^(?:\d+,000 calls(?! in a row)|endless recursion(?:$| in a con| with many))/.test(name),
  );
  assert.equal(scripts.length, 5);
  assert.deepEqual(unexpected(scripts, await repliesAt(node.port, scripts)), []);
});
