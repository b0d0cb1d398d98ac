import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../base/limits.ts";
import { systemClock } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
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
  while ((await get("kept")) === undefined) await new Promise(setImmediate);
  const cached = await get("kept");
  for (let i = 0; i < 4; i++) assert.equal(await get(long + i), undefined);
  // Storing this reply would evict the oldest key if the failed reads had filled the cache.
  await get("other");
  assert.equal(await get("kept"), cached);
});
