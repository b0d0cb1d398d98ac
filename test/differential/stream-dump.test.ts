import assert from "node:assert/strict";
import { test } from "node:test";
import { Crc64 } from "../../src/rdb/crc64.ts";
import { dumpFooterBytes } from "../../src/rdb/dump.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

test("streams with groups round-trip between kvorum and Redis", redis, async () => {
  await using reference = await startRedis();
  await using live = await LiveServer.start();
  using theirs = await RawClient.connect(reference.port, "127.0.0.1");
  using ours = await RawClient.connect(live.port, "127.0.0.1");
  const show = async (client: RawClient, key: string): Promise<string> => {
    const shown: unknown[] = [];
    for (const words of [
      ["XRANGE", key, "-", "+"],
      ["XINFO", "GROUPS", key],
      ["XPENDING", key, "g"],
      ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", key, "0"],
    ])
      shown.push(await client.call(...words));
    return JSON.stringify(shown);
  };
  for (const [from, to] of [
    [ours, theirs],
    [theirs, ours],
  ] as const) {
    await from.call("FLUSHALL");
    await to.call("FLUSHALL");
    for (let i = 1; i <= 250; i++)
      await from.call("XADD", "s", `${i}-${i % 7}`, "field", `${i}`, "text", "v".repeat(i));
    await from.call("XADD", "s", "18446744073709551615-18446744073709551614", "other", "-5");
    await from.call("XDEL", "s", "17-3", "120-1");
    await from.call("XGROUP", "CREATE", "s", "g", "0");
    await from.call("XGROUP", "CREATE", "s", "empty", "$");
    for (const name of ["ann", "bob"])
      await from.call("XREADGROUP", "GROUP", "g", name, "COUNT", "30", "STREAMS", "s", ">");
    await from.call("XACK", "s", "g", "2-2");
    const payload = await from.callForBytes("DUMP", "s");
    assert.equal(String(await to.call("RESTORE", "s", "0", payload)), "OK");
    assert.equal(await show(to, "s"), await show(from, "s"));
    if (to === ours) await refuseDamaged(ours, payload);
  }
});

/**
 * A corrupt payload with a valid checksum is rejected or read as a different stream. The server keeps
 * running.
 */
async function refuseDamaged(client: RawClient, payload: Buffer): Promise<void> {
  let refused = 0;
  for (let at = 1; at < payload.length - dumpFooterBytes; at += 23) {
    const damaged = Buffer.from(payload);
    damaged[at]! ^= 1 << (at & 7);
    const checksum = new Crc64();
    checksum.add(damaged, 0, damaged.length - 8);
    checksum.write(damaged, damaged.length - 8);
    const reply = String(await client.call("RESTORE", "damaged", "0", damaged, "REPLACE"));
    assert.match(reply, /^(OK|-ERR Bad data format|-TOO_LARGE .*)$/);
    if (reply !== "OK") refused++;
  }
  assert.ok(refused > 0);
}
