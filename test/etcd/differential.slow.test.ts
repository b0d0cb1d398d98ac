import { test } from "node:test";
import { etcd } from "../support/etcd/real-etcd.ts";
import { testSize } from "../support/test-size.ts";
import { compareAnswers, compareGateways, compareWatches } from "./differential.ts";

test("answers thousands of random requests as etcd does", etcd, async (t) => {
  const fresh = Date.now() % 1e9;
  const seeds = testSize([fresh], [2, 3, fresh]);
  t.diagnostic(`seeds ${seeds.join(", ")}`);
  for (const seed of seeds) {
    await compareAnswers(seed, testSize(1500, 2000));
    await compareGateways(seed, testSize(500, 1000));
    await compareWatches(seed, 12);
  }
});
