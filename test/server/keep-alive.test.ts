import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { procfs } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { poll } from "../support/until.ts";

/**
 * The timer of the node's end of a connection, and the seconds until it fires. Linux only, because it reads
 * /proc.
 */
function timerOf(port: number): { readonly kind: string; readonly seconds: number } {
  const hex = port.toString(16).toUpperCase().padStart(4, "0");
  const row = readFileSync("/proc/net/tcp", "latin1")
    .split("\n")
    .map((line) => line.trim().split(/\s+/))
    .find(([, local, , state]) => local?.endsWith(`:${hex}`) && state === established);
  const [kind, ticks] = row![5]!.split(":");
  return { kind: kind!, seconds: Number.parseInt(ticks!, 16) / ticksPerSecond };
}

/** Resolves with the kind of timer that remains when no acknowledgment is in flight. */
function idleTimerOf(port: number): Promise<string> {
  return poll(() => {
    const { kind } = timerOf(port);
    return (kind === none || kind === keepAlive) && kind;
  });
}

const established = "01";
const none = "00";
const keepAlive = "02";
/** The tick rate that Linux exposes to programs. */
const ticksPerSecond = 100;

test("silent connections are probed after --tcp-keepalive seconds", procfs, async () => {
  await using node = await SpawnedNode.start("--tcp-keepalive", "100");
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("PING"), "PONG");
  assert.equal(await idleTimerOf(node.port), keepAlive);
  const { seconds } = timerOf(node.port);
  assert.ok(seconds > 50 && seconds <= 100, `${seconds} s`);
});

test("a value above the Linux maximum is clamped", procfs, async () => {
  await using node = await SpawnedNode.start("--tcp-keepalive", "86400");
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("PING"), "PONG");
  assert.equal(await idleTimerOf(node.port), keepAlive);
  const { seconds } = timerOf(node.port);
  assert.ok(seconds > 32_000 && seconds <= 32_767, `${seconds} s`);
});

test("connections are never probed with --tcp-keepalive 0", procfs, async () => {
  await using node = await SpawnedNode.start("--tcp-keepalive", "0");
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("PING"), "PONG");
  assert.equal(await idleTimerOf(node.port), none);
});

test("CONFIG SET tcp-keepalive applies to new connections", procfs, async () => {
  await using node = await SpawnedNode.start("--tcp-keepalive", "0");
  using admin = await RawClient.connect(node.port);
  assert.equal(await admin.call("CONFIG", "SET", "tcp-keepalive", "100"), "OK");
  await admin.call("QUIT");
  await admin.rest();
  using client = await RawClient.connect(node.port);
  assert.equal(await client.call("PING"), "PONG");
  assert.equal(await idleTimerOf(node.port), keepAlive);
  const { seconds } = timerOf(node.port);
  assert.ok(seconds > 50 && seconds <= 100, `${seconds} s`);
});
