import assert from "node:assert/strict";
import { test } from "node:test";
import colors from "picocolors";
import { refusalAlarm, summaries } from "../../base/health.ts";
import type { ClusterStatus, MemberStatus, NodeReport } from "../../remote/cluster-status.ts";
import { lagText } from "./lag-text.ts";
import { shardsText } from "./shard-status.ts";
import { statusText, tableText, toleranceLine } from "./status-text.ts";

const plain = colors.createColors(false);
const report: NodeReport = {
  role: "follower",
  state: "ok",
  version: "1.0.0",
  term: 1,
  commit: 1,
  applied: 1,
  last: 1,
  disk: "ok",
  fsync: "always",
  logBytes: 0,
  dataBytes: 0,
};
const lag = { entries: 0, bytes: 0, ms: 0 };

/** The status messages for three voters, of which only n1 responds. */
function render(leader: string, others: Partial<MemberStatus>): string {
  const members = ["n1", "n2", "n3"].map((id): MemberStatus => {
    const known = { id, kind: "voter", address: "10.0.0.1:6379", isAwaited: false, alarms: [] } as const;
    return id === "n1" ? { ...known, report } : { ...known, problem: "no answer", ...others };
  });
  const cluster: ClusterStatus = { leader, term: 1, writeQuorum: 2, members };
  return statusText(cluster, plain);
}

test("voters that only the CLI cannot reach are not reported as making writes impossible", () => {
  const connected = render("n1", { lag, heardMs: 40 });
  assert.match(connected, /no answer; still connected to the leader/);
  assert.doesNotMatch(connected, /no write/);
  const behindNat = render("n2", {});
  assert.match(behindNat, /WARNING The state of n2 and n3 is unknown\. .* may still have a connection\.\n$/);
  assert.doesNotMatch(behindNat, /no write/);
});

test("voters that the leader cannot reach either, or whose loss leaves no leader, make writes impossible", () => {
  const lost = /CRITICAL .* 1 of 3 voters is available .*: no write can be acknowledged\. Restart n2 and n3/;
  assert.match(render("n1", { lag, heardMs: 5_000 }), lost);
  assert.match(render("", {}), lost);
});

test("a voter whose connection has just closed is down, even if the leader heard from it recently", () => {
  const text = render("n1", { lag, heardMs: 40, isConnected: false });
  assert.match(text, /1 of 3 voters is available/);
  assert.doesNotMatch(text, /may fail|still connected to the leader/);
});

test("a leader that its follower has lost contact with does not count as leader", () => {
  assert.match(render("n2", { isConnected: false }), /\nNo leader is known.*CRITICAL There is no leader/s);
});

function clusterOf(writeQuorum: number, ...states: Partial<MemberStatus>[]): ClusterStatus {
  const members = states.map(
    (state, i): MemberStatus => ({
      id: `n${i + 1}`,
      kind: "voter",
      address: "",
      isAwaited: false,
      alarms: [],
      ...state,
    }),
  );
  return { leader: "n1", term: 1, writeQuorum, members };
}

const up = { report };
const down = { heardMs: 5_000 };

test("the status says how many members may fail", () => {
  const failing = { report: { ...report, state: "MISCONF the disk failed" } };
  const stalled = { report: { ...report, disk: "stalled" } };
  const full = { report, alarms: [{ severity: "critical", summary: "memory is full", detail: "" }] } as const;
  for (const [cluster, start] of [
    [clusterOf(1, up), "No member may fail: 1 of 1 voter is healthy, and a write needs 1."],
    [clusterOf(2, up, up, up), "1 member may fail: 3 of 3 voters are healthy, and a write needs 2."],
    [clusterOf(3, up, up, up), "No member may fail: 3 of 3"],
    [clusterOf(3, up, up, up, up, up), "2 members may fail"],
    [clusterOf(3, up, up, up, up, down), "1 more member may fail: 4 of 5"],
    [clusterOf(2, up, up, down), "No more members may fail: 2 of 3"],
    [clusterOf(2, up, up, failing), "No more members may fail: 2 of 3"],
    [clusterOf(2, up, stalled, failing), "Too few members are available: 1 of 3"],
    [clusterOf(2, full, full, full), "1 member may fail: 3 of 3 voters are available"],
    [clusterOf(2, up, up, { report, lag: { entries: 9, bytes: 9, ms: 9_000 } }), "No more members may fail"],
    [clusterOf(2, up, up, {}), "No more members may fail: 2 of 3 voters are known to be healthy"],
    [clusterOf(2, up, down, down), "Too few members are available: 1 of 3 voters is healthy"],
    [clusterOf(2, up, {}, {}), "No more members may fail: 1 of 3 voters is known to be healthy"],
    [clusterOf(2, up, up, full), "1 member may fail: 3 of 3 voters are available"],
    [clusterOf(2, up, up, { ...full, ...down }), "No more members may fail: 2 of 3 voters are healthy"],
    [clusterOf(2, up, up, { ...full, ...failing }), "No more members may fail: 2 of 3 voters are healthy"],
    [clusterOf(1, up, { ...full, kind: "learner" }), "No voter may fail: 1 of 1 voter is healthy"],
    [clusterOf(2, up, up, up, { ...down, kind: "learner" }), "1 voter may fail: 3 of 3"],
  ] as const)
    assert.equal(toleranceLine(cluster).slice(0, start.length), start);
});

test("a warning counts the voters as the summary does", () => {
  const failing = { report: { ...report, state: "MISCONF the disk failed" } };
  assert.match(
    statusText(clusterOf(3, up, up, up, failing, down), plain),
    /No more members may fail: 3 of 5 .* 3 of 5 voters are available; writes stop if one more fails/s,
  );
});

test("a member that is loading is not reported as down", () => {
  const alarms = [refusalAlarm("LOADING")];
  const loading = { ...down, alarms, report: { ...report, role: "loading", state: "LOADING" } };
  const text = statusText(clusterOf(2, up, up, loading), plain);
  assert.match(text, /No more members may fail.*\nWARNING n3: loading data/);
  assert.doesNotMatch(text, /does not answer/);
  const alone = statusText({ ...clusterOf(1, loading), leader: "" }, plain);
  assert.match(alone, /\n\nOther members are not known until this one has loaded its data.\nWARNING n1/);
});

test("shards that tolerate fewer failures are named", () => {
  const shards = [up, down, up].map((third, shard) => ({
    shard,
    first: shard,
    last: shard,
    status: clusterOf(2, up, up, third),
  }));
  assert.match(
    shardsText([...shards, { shard: 3, first: 3, last: 3, problem: "no answer" }], [], plain),
    /\nShards 0, 2 \(each\): 1 member may fail: .*\nShard 1: no more members may fail: .*\nShard 3: no member is reachable/,
  );
});

test("a leader is named unless it is known to be down", () => {
  for (const first of [up, {}])
    assert.match(statusText(clusterOf(2, first, up, down), plain), /\nn1 is the leader/);
  assert.match(render("", {}), /\nNo leader is known/);
});

test("a row shows the state of the disk, and why the member does not serve", () => {
  const alarms = (...names: string[]) => names.map((summary) => ({ ...refusalAlarm("ERR"), summary }));
  const { members } = clusterOf(
    1,
    { report, alarms: alarms("other") },
    { report: { ...report, notReady: "replaying" }, alarms: alarms("other", summaries.slowDisk) },
    { report, alarms: alarms(summaries.lowSpace) },
    { report: { ...report, disk: "ENOSPC", state: "MISCONF" }, alarms: alarms(summaries.lowSpace) },
  );
  const cells = members.map((member) =>
    tableText(clusterOf(1, member), plain).replace(/.* B +| {2,}/gs, "|"),
  );
  assert.deepEqual(cells, [
    "|ok|1.0.0",
    "|slow|1.0.0|not ready: replaying",
    "|low|1.0.0",
    "|ENOSPC|1.0.0|MISCONF",
  ]);
});

test("a lag is shown in the largest units that fit", () => {
  for (const [entries, bytes, ms, expected] of [
    [0, 9, 9, "0"],
    [1, 1_023, 9_999, "1 entry, 1023 B, 9999 ms"],
    [2, 1_024, 10_000, "2 entries, 1.0 KiB, 10 s"],
    [2, 2 ** 20 - 1_024, 10_499, "2 entries, 1023.0 KiB, 10 s"],
    [2, 1.5 * 2 ** 20, 9_999_500, "2 entries, 1.5 MiB, 10000 s"],
    [2, 2 ** 50, 0, "2 entries, 1024.0 TiB, 0 ms"],
  ] as const)
    assert.equal(lagText({ entries, bytes, ms }), expected);
});
