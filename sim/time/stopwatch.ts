import assert from "node:assert/strict";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import { timeTolerance } from "../checkers/cluster/true-time.ts";
import { epochMs } from "../machine/machine.ts";
import type { TimedCluster } from "./timed-cluster.ts";

const durationMs = 1_000;
const pollMs = 50;

/** Starts a deadline of each kind at a random member, and asserts that each ends on time by the true clock. */
export async function checkDeadlines(cluster: TimedCluster): Promise<void> {
  const node = cluster.pickNode();
  const call = async (...words: (string | number)[]): Promise<Reply> => {
    const reply = await cluster.call(node, ...words);
    assert.ok(
      reply !== undefined && !(reply instanceof ReplyError),
      `${words.join(" ")}: ${JSON.stringify(reply)}`,
    );
    return reply;
  };
  const expiry = async (key: string, write: Promise<Reply>): Promise<void> => {
    await write;
    while ((await call("EXISTS", key)) === 1) await cluster.pause(pollMs);
  };
  const grant = async (ttlMs: number): Promise<string> => String(await call("LEASE", "GRANT", ttlMs));
  const [holder, waiter] = [await grant(3 * durationMs), await grant(3 * durationMs)];
  await call("LOCK", "ACQUIRE", `lock:${holder}`, holder);
  await call("HSET", "hash", "field", 1);

  const startMs = Math.floor(cluster.nowMs);
  const { slew, lateMs, roundingMs } = timeTolerance;
  const expect = async (what: string, end: Promise<unknown>, minMs: number, maxMs: number): Promise<void> => {
    await end;
    const tookMs = Math.round(cluster.nowMs - startMs);
    assert.ok(tookMs >= minMs - roundingMs && tookMs <= maxMs, `${what} took ${tookMs} ms at ${node.id}`);
  };
  const relative = {
    "a TTL": expiry("key", call("SET", "key", 1, "PX", durationMs)),
    "a field TTL": expiry("hash", call("HPEXPIRE", "hash", durationMs, "FIELDS", 1, "field")),
    "a lease": grant(durationMs).then((id) => expiry("leased", call("LEASE", "SET", id, "leased", 1))),
    BLPOP: call("BLPOP", "empty", durationMs / 1000),
    LOCK: call("LOCK", "ACQUIRE", `lock:${holder}`, waiter, "TIMEOUT", durationMs),
  };
  const absolute = expiry("absolute", call("SET", "absolute", 1, "PXAT", epochMs + startMs + durationMs));
  await Promise.all([
    ...Object.entries(relative).map(([what, end]) =>
      expect(what, end, durationMs * (1 - slew), durationMs * (1 + slew) + lateMs),
    ),
    expect("an absolute expiry", absolute, durationMs, durationMs + lateMs),
  ]);
}
