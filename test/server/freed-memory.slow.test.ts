import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { RequestArgument } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";

type Line = readonly RequestArgument[];

const totalBytes = testSize(300e6, 3e9);
const elements = Array.from({ length: 500 }, (_, i) => `${i}`.padEnd(200, "e"));
const string = (bytes: number): Line => ["SET", "first", Buffer.alloc(bytes)];

/** Fills a node with copies of a value, removes nine in ten, and waits until 60% of the memory has returned. */
async function check(first: Line, remove: (key: string) => Line, isPurged: boolean): Promise<void> {
  const node = await SpawnedNode.startForLong();
  try {
    const client = await RawClient.connect(node.port);
    await client.call(...first);
    const emptyBytes = node.residentBytes;
    const length = totalBytes / Number(await client.call("MEMORY", "USAGE", "first"));
    const keys = Array.from({ length }, (_, i) => `${i}`);
    await client.pipeline(keys.map((key) => ["COPY", "first", key]));
    const grownBytes = node.residentBytes - emptyBytes;
    assert.ok(grownBytes > 0.7 * totalBytes);
    // The newest values stay, so the allocator cannot simply shrink its heap.
    await client.pipeline(keys.slice(0, 0.9 * length).map(remove));
    if (isPurged) await client.call("MEMORY", "PURGE");
    // Without a purge, memory returns every 20 s. Lists are freed in the background, at a limited rate.
    const purgeMsMax = first[0] === "RPUSH" ? testSize(10_000, 60_000) : 10_000;
    const deadlineMs = performance.now() + (isPurged ? purgeMsMax : 60_000);
    await until(() => {
      const keptBytes = node.residentBytes - emptyBytes;
      assert.ok(performance.now() < deadlineMs, `${keptBytes} of ${grownBytes} bytes are still resident`);
      return keptBytes < 0.4 * grownBytes;
    }, 50);
  } finally {
    await node.kill();
  }
}

describe("freed memory returns to the system", { concurrency: 2, skip: process.platform !== "linux" }, () => {
  test("within a minute after keys expire", () =>
    check(string(20_000), (key) => ["PEXPIRE", key, "1"], false));
  test("on MEMORY PURGE after FLUSHALL", () => check(string(500_000), () => ["FLUSHALL"], true));
  for (const bytes of [60_000, 4_000_000])
    test(`after DEL of strings of ${bytes} bytes`, () => check(string(bytes), (key) => ["DEL", key], true));
  test("after DEL of lists", () => check(["RPUSH", "first", ...elements], (key) => ["DEL", key], true));
});
