import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../test/support/until.ts";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { anyCommand } from "../api/call.ts";
import type { Command } from "../api/commands.ts";
import type { Connection } from "../connection/connection.ts";
import { ReadCache } from "./read-cache.ts";

test("failed reads take no space in the cache", async () => {
  const long = "x".repeat(limits.clientCacheBytesMax / 4);
  let calls = 0;
  const connection = {
    protocol: 3,
    call: async ([, key]: readonly string[]) =>
      key!.length > long.length ? new ReplyError("WRONGTYPE") : ++calls,
  } as unknown as Connection;
  const client = { listen: async () => connection, pause: async () => {} };
  const cache = new ReadCache(client, new AbortController().signal, systemClock);
  const get = (key: string) => cache.read({ words: ["GET", key] } as unknown as Command<unknown>);
  await until(async () => (await get("kept")) !== undefined, 0);
  const cached = await get("kept");
  for (let i = 0; i < 4; i++) assert.equal(await get(long + i), undefined);
  // Storing this reply would evict the oldest key if the failed reads had filled the cache.
  await get("other");
  assert.equal(await get("kept"), cached);
});

test("a write drops the keys that it names, or all keys if it may change others", async () => {
  let calls = 0;
  const connection = { protocol: 3, call: async () => ++calls } as unknown as Connection;
  const client = { listen: async () => connection, pause: async () => {} };
  const cache = new ReadCache(client, new AbortController().signal, systemClock);
  const get = () => cache.read(anyCommand(["GET", "cached"], "text"));
  await until(async () => (await get()) !== undefined, 0);
  const keeping = ["SET other 1", "MSET a 1 b 2", "PUBLISH cached 1"];
  const dropping = [
    "MSET a 1 cached 2",
    "EVAL s 0",
    "FLUSHDB",
    "SWAPDB 0 1",
    "LEASE REVOKE 1",
    "IF a",
    "NEW a",
  ];
  for (const write of [...keeping, ...dropping]) {
    const before = await get();
    cache.wrote({ ...anyCommand(write.split(" "), "text"), kind: "write" });
    assert.equal((await get()) === before, keeping.includes(write), write);
  }
});
