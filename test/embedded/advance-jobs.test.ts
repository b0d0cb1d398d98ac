import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { startNode } from "../../src/node/index.ts";
import { until } from "../support/until.ts";

test("advanceTime starts retries and takeovers without waiting for the worker's next poll", async () => {
  await using node = await startNode({ memory: true });
  await using client = new KvClient(node.address);
  const [rounds, hourMs] = [30, 3_600_000];
  await client.jobs("jobs").add("abandoned");
  await client.call("XGROUP", "CREATE", "jobs", "g", "0");
  await client.call("XREADGROUP", "GROUP", "g", "dead", "STREAMS", "jobs", ">");
  await client.jobs("jobs").add("fails");
  const [stop, attempts] = [new AbortController(), [] as string[]];
  const working = client.consume(
    "jobs",
    "g",
    ({ payload }) => attempts.push(String(payload)) && assert.notEqual(payload, "fails"),
    {
      ...{ signal: stop.signal, takeOver: hourMs, backoff: Array<number>(rounds).fill(hourMs) },
      // The worker is between two requests here, so no blocked read can wake it.
      onError: (_, { attempt }) => attempt <= rounds && node.advanceTime(hourMs),
    },
  );
  // With a second for each retry, or half of `takeOver` for the takeover, this would time out.
  await until(async () => (await client.jobs("jobs").size()) === 0, 5, rounds * 500);
  stop.abort();
  await working;
  assert.deepEqual([attempts.length, attempts.includes("abandoned")], [rounds + 2, true]);
});
