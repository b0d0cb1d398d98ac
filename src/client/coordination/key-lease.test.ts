import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../test/support/until.ts";
import { limits } from "../../base/limits.ts";
import { KvClientError } from "../errors.ts";
import { grantLease } from "./key-lease.ts";
import type { Coordinator } from "./keys.ts";
import { Service } from "./service.ts";

/**
 * After the leader's machine has been suspended, cluster time may run 10% faster than the client's clock.
 * Found by the simulator (seed 10 with 5 programs): a lease's keys were deleted while their owner still
 * relied on them.
 */
test("a lease that cannot be renewed is given up before its keys can be deleted", async () => {
  let nowMs = 0;
  const client: Pick<Coordinator, "run" | "signal" | "until" | "monotonicMs"> = {
    signal: new AbortController().signal,
    monotonicMs: () => nowMs,
    until: async (timeMs) => {
      nowMs = Math.max(nowMs, timeMs);
    },
    run: async ({ words, convert }) => {
      if (words[1] !== "GRANT") throw new KvClientError("UNREACHABLE", "nobody answers");
      return convert(7);
    },
  };
  const lease = await grantLease(client as Coordinator, { ttl: 10_000 });
  await until(() => lease.signal.aborted, 0);
  const clusterMs = nowMs * (1 + limits.clusterTimeSlew);
  assert.ok(clusterMs <= 10_000 + 1, `given up after ${nowMs} ms, up to ${clusterMs} ms of cluster time`);
});

test("a lease outlives a renewal that times out", async () => {
  let nowMs = 0;
  const timers: { readonly timeMs: number; readonly ring: () => void }[] = [];
  const until = (timeMs: number): Promise<void> => new Promise((ring) => timers.push({ timeMs, ring }));
  let renewals = 0;
  const client: Pick<Coordinator, "run" | "signal" | "until" | "monotonicMs"> = {
    signal: new AbortController().signal,
    monotonicMs: () => nowMs,
    until,
    run: async ({ words, convert }, options) => {
      if (words[1] !== "RENEW" || renewals++ > 0) return convert(7);
      await until(nowMs + options!.timeout!);
      throw new KvClientError("TIMEOUT", "no reply in time");
    },
  };
  const lease = await grantLease(client as Coordinator, { ttl: 9_000 });
  for (; nowMs < 20_000; nowMs += 100) {
    for (const { timeMs, ring } of timers) if (timeMs <= nowMs) ring();
    await new Promise(setImmediate);
  }
  assert.equal(lease.signal.reason, undefined);
});

test("an instance registers again if its lease expired while the grant waited for the server", async () => {
  let nowMs = 0;
  let grants = 0;
  const client: Pick<Coordinator, "prefix" | "run" | "signal" | "until" | "monotonicMs"> = {
    prefix: "",
    signal: new AbortController().signal,
    monotonicMs: () => nowMs,
    until: () => new Promise(() => {}),
    run: async ({ words, convert }) => {
      if (words[1] === "GRANT" && grants++ === 0) nowMs += 5_000;
      return convert(7);
    },
  };
  await new Service(client as Coordinator, "api").register({ address: "host:80" }, { ttl: 2_000 });
  await new Promise(setImmediate);
  assert.equal(grants, 2);
});
