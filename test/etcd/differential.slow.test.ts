import { test } from "node:test";
import { etcd } from "../support/etcd/real-etcd.ts";
import { compareAnswers, compareGateways, compareWatches } from "./differential.ts";

test("answers thousands of random requests as etcd does", etcd, async (t) => {
  const fresh = Date.now() % 1e9;
  t.diagnostic(`seeds 2, 3 and ${fresh}`);
  for (const seed of [2, 3, fresh]) {
    await compareAnswers(seed, 2000);
    await compareGateways(seed, 1000);
    await compareWatches(seed, 12);
  }
});
