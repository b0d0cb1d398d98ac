import assert from "node:assert/strict";
import type { Endpoints } from "../../src/node/embedded/endpoints.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { call } from "./call.ts";

export const hourMs = 3_600_000;

/** Returns the number of hours by which a member's TIME is ahead of the real time. */
export async function hoursAhead(member: Endpoints): Promise<number> {
  const [seconds] = (await call(member, "TIME")) as Reply[];
  return Math.abs(hoursOf(Number(seconds) * 1000 - Date.now()));
}

export function hoursOf(ms: unknown): number {
  return Math.round(Number(ms) / hourMs);
}

async function etcd({ etcdUrl }: Endpoints, path: string, body: object): Promise<Record<string, unknown>> {
  const response = await fetch(`${etcdUrl}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  assert.equal(response.status, 200);
  return (await response.json()) as Record<string, unknown>;
}

/** Creates everything that depends on time at `writer`, advances by two hours, and checks it at `readers`. */
export async function checkAdvance(
  advanceTime: (ms: number) => Promise<void>,
  writer: Endpoints,
  readers: readonly Endpoints[],
): Promise<void> {
  const write = async (...args: (string | number)[]): Promise<string> => {
    const reply = await call(writer, ...args);
    assert.ok(!String(reply).includes("ERR"), String(reply));
    return String(reply);
  };
  await write("EVAL", "for i = 1, 5000 do redis.call('SET', i, i, 'EX', 3600) end", 0);
  await write("SET", "absolute", 1, "PXAT", Date.now() + hourMs);
  await write("SET", "kept", 1, "PX", 10 * hourMs);
  await write("HSETEX", "hash", "PX", hourMs, "FIELDS", 1, "field", 1);
  await write("XADD", "stream", "*", "field", 1);
  await write("XGROUP", "CREATE", "stream", "group", 0);
  await write("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">");
  const session = await write("SESSION", "OPEN", 60_000);
  const grant = async (hours: number): Promise<string> =>
    String((await etcd(writer, "lease/grant", { TTL: hours * 3600 })).ID);
  const [short, long, waiting] = [await grant(1), await grant(10), await grant(10)];
  await etcd(writer, "kv/put", { key: btoa("leased"), lease: short });
  await write("LOCK", "TRY", "released", short);
  await write("LOCK", "TRY", "held", long);
  const acquired = call(writer, "LOCK", "ACQUIRE", "released", waiting);
  const served = call(writer, "BLPOP", "served", 36_000);
  const timedOut = [
    call(writer, "BLPOP", "empty", 3600),
    call(writer, "XREAD", "BLOCK", hourMs, "STREAMS", "stream", "$"),
    call(writer, "LOCK", "ACQUIRE", "held", waiting, "TIMEOUT", hourMs),
    call(writer, "WAIT", 9, hourMs),
  ];

  await advanceTime(2 * hourMs);

  for (const reader of readers) {
    assert.match(String(await call(reader, "INFO", "keyspace")), /expires=1,/);
    assert.equal(await hoursAhead(reader), 2);
    assert.equal(await call(reader, "EXISTS", 1, "absolute", "hash", "leased"), 0);
    assert.equal(hoursOf(await call(reader, "PTTL", "kept")), 8);
    const [pending] = (await call(reader, "XPENDING", "stream", "group", "-", "+", 1)) as Reply[][];
    assert.equal(hoursOf(pending![2]), 2);
  }
  assert.deepEqual(await Promise.all(timedOut), [null, null, null, readers.length - 1]);
  assert.equal(typeof (await acquired), "number");
  assert.equal(await write("SESSION", "ID", session, 1, 1, "RPUSH", "served", "a"), "1");
  assert.equal(String(await served), "served,a");
}
