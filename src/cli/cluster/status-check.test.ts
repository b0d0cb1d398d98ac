import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterStatus } from "../../remote/cluster-status.ts";
import { checkFailures } from "./status-check.ts";

/** Returns a healthy cluster, except for these fields of n3. */
function clusterWith(fields: object): ClusterStatus {
  const healthy = { kind: "voter", alarms: [], report: { state: "ok" } };
  const members = [{ id: "n1" }, { id: "n2" }, { id: "n3", ...fields }].map((one) => ({
    ...healthy,
    ...one,
  }));
  return { leader: "n1", writeQuorum: 2, members } as unknown as ClusterStatus;
}

test("a member fails the check until it has caught up", () => {
  const failures = (fields: object) => checkFailures(clusterWith(fields), undefined, "availability").join();
  assert.equal(failures({ lag: { entries: 90, bytes: 900, ms: 40 } }), "");
  assert.match(failures({ lag: { entries: 90, bytes: 900, ms: 4_000 } }), /^n3 lags by 90 entries/);
  assert.equal(failures({ report: { state: "ok", notReady: "replaying" } }), "n3 is not ready: replaying");
  assert.equal(failures({ report: { state: "LOADING" } }), "n3 is not ready: LOADING");
  assert.equal(failures({ report: { state: "LOADING" }, split: 1 }), "");
});

test("every shard is checked", () => {
  const [status, slots] = [clusterWith({ heardMs: 9_000 }), { first: 0, last: 0 }];
  const shards = [
    { ...slots, shard: 1, status },
    { ...slots, shard: 2, problem: "refused" },
  ];
  assert.deepEqual(checkFailures(clusterWith({}), shards, "all"), [
    "shard 1: n3 does not answer",
    "shard 2: refused",
  ]);
});
