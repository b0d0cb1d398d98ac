import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalAlarm, shutdownAlarm } from "../../base/health.ts";
import type { ClusterStatus } from "../../remote/cluster-status.ts";
import { checkFailures } from "./status-check.ts";

/** Returns a healthy cluster, except for these fields of n3. */
function clusterWith(fields: object, count = 3): ClusterStatus {
  const healthy = { kind: "voter", alarms: [], report: { state: "ok" } };
  const members = Array.from({ length: count }, (_, i) => ({
    ...healthy,
    id: `n${i + 1}`,
    ...(i === 2 && fields),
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

test("a member may be stopped if no other is restarting, and writes would continue", () => {
  const alarm = (summary: string) => ({ alarms: [{ severity: "critical", summary }] });
  const [restarting, gone] = [29_999, 30_000].map((heardMs) => ({ report: undefined, heardMs }));
  const failed = { ...alarm("commands are refused"), report: { state: "MISCONF" } };
  const stopping = { alarms: [shutdownAlarm], report: { state: "ok", notReady: shutdownAlarm.summary } };
  const withoutClientPort = { ...stopping, report: undefined, heardMs: 0, isConnected: true };
  for (const [voters, third, expected] of [
    [3, alarm("memory is full"), ""],
    [3, alarm("a certificate has expired"), "n3: a certificate has expired"],
    [3, alarm("data differs from another member's"), "n3: data differs from another member's"],
    [3, gone, "n3 does not answer"],
    [3, failed, "n3: commands are refused"],
    [3, stopping, "n3: shutting down"],
    [3, withoutClientPort, "n3: shutting down"],
    [5, stopping, "n3: shutting down"],
    [5, withoutClientPort, "n3: shutting down"],
    [5, gone, ""],
    [5, failed, ""],
    [5, restarting, "n3 does not answer"],
    [5, { report: undefined }, "The state of n3 is unknown"],
    [5, { heardMs: 60_000 }, "n3 does not answer"],
    [5, { report: { state: "ok", notReady: "replaying" } }, "n3 is not ready: replaying"],
    [3, { ...gone, kind: "learner" }, ""],
    [3, { ...restarting, kind: "learner" }, "n3 does not answer"],
  ] as const) {
    const cluster = clusterWith(third!, voters);
    assert.equal(checkFailures(cluster, undefined, "availability").join(), expected, JSON.stringify(third));
    assert.equal(checkFailures(cluster, undefined, "all").length, 1);
  }
});

test("a stop needs a leader and a spare voter, or all voters if the cluster has no spare one", () => {
  const failures = (cluster: ClusterStatus, changes: Partial<ClusterStatus> = {}): string =>
    checkFailures({ ...cluster, ...changes }, undefined, "availability").join();
  const gone = { report: undefined, heardMs: 60_000 };
  for (const voters of [1, 2, 3])
    assert.equal(failures(clusterWith({}, voters), { writeQuorum: voters }), "");
  assert.equal(failures(clusterWith({}), { writeQuorum: 4 }), "Writes are refused");
  assert.equal(failures(clusterWith(gone, 5), { writeQuorum: 4 }), "n3 does not answer");
  assert.equal(failures(clusterWith({}), { leader: "" }), "There is no leader");
  const stalled = clusterWith({ report: { state: "ok", disk: "stalled" } });
  assert.equal(failures(stalled), "only 2 of 3 voters are available");
  const [full, loading] = [clusterWith(gone), clusterWith({}, 1)];
  Object.assign(full.members[0]!, { alarms: [refusalAlarm("OOM")] });
  Object.assign(loading.members[0]!, { alarms: [refusalAlarm("LOADING")] });
  assert.equal(failures(full), "n3 does not answer");
  assert.notEqual(failures(loading), "");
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

test("a member that is shutting down is expected back even if it has a critical alarm", () => {
  const alarms = [shutdownAlarm, { severity: "critical", summary: "memory is full" }];
  assert.notDeepEqual(checkFailures(clusterWith({ alarms }, 5), undefined, "availability"), []);
});
