import { test } from "node:test";
import { etcd } from "../support/etcd/real-etcd.ts";
import { testSize } from "../support/test-size.ts";
import { compareRestarts } from "./restart-differential.ts";

test("after a snapshot, a crash and an outage, the history and the leases equal etcd's", etcd, async () => {
  for (const seed of testSize([1], [1, 2, 3, 4])) await compareRestarts(seed, 3);
});
