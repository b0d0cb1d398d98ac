import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterStatus } from "../../remote/cluster-status.ts";
import { healthOf, memberHealthOf } from "./status-health.ts";

/** Describes n3 of three voters: whether it is up, its impairment, and the problems of the cluster. */
function assess(fields: object, leader = "n1"): string {
  const healthy = { kind: "voter", alarms: [], report: { state: "ok" } };
  const members = ["n1", "n2", "n3"].map((id) => ({ ...healthy, id, ...(id === "n3" && fields) }));
  const cluster = { leader, writeQuorum: 2, members } as unknown as ClusterStatus;
  const { isUp, impairment = "-" } = memberHealthOf(cluster)[2] ?? {};
  const headlines = healthOf(cluster).problems.map(({ headline }) => headline);
  return [isUp ?? "unknown", impairment, ...headlines].join("; ");
}

const reports = (fields: object) => ({ report: { state: "ok", ...fields } });
const lags = (entries: number, ms: number) => ({ lag: { entries, bytes: 9, ms } });
const warning = { severity: "warning", summary: "slow" };
const critical = { severity: "critical", summary: "full" };
const unreachable = { report: undefined };
const connected = { report: undefined, heardMs: 40 };

test("the leader's view decides whether a member is up, and otherwise its report or connection", () => {
  const [up, down] = ["true; -", "false; -; n3 does not answer"];
  for (const [fields, expected] of [
    [{ heardMs: 1_000, isConnected: false }, up],
    [{ heardMs: 1_001 }, down],
    [{ isConnected: false }, up],
    [connected, up],
    [{ ...connected, isConnected: false }, down],
    [{ ...unreachable, isConnected: true }, up],
    [{ ...unreachable, isConnected: false }, down],
    [unreachable, "unknown; -; The state of n3 is unknown"],
    [{ heardMs: 5_000, ...reports({ role: "loading" }) }, up],
    [{ ...unreachable, isAwaited: true }, "unknown; -"],
    [{ ...unreachable, split: 0 }, "unknown; -"],
  ] as const)
    assert.equal(assess(fields), expected, JSON.stringify(fields));
});

test("a member that lags, is not ready or refuses commands is impaired, and each cause is reported once", () => {
  const full = { state: "MISCONF", disk: "ENOSPC" };
  const lagging = "n3 lags by 1 entry, 9 B, 1001 ms";
  for (const [fields, expected] of [
    [lags(1, 1_000), "true; -"],
    [lags(0, 5_000), "true; -"],
    [lags(1, 1_001), `true; doubtful; ${lagging}`],
    [{ ...lags(1, 1_001), heardMs: 5_000 }, "false; doubtful; n3 does not answer"],
    [{ alarms: [critical] }, "true; -; n3: full"],
    [{ ...connected, alarms: [warning] }, "true; -; n3: slow"],
    [{ ...connected, alarms: [warning, critical] }, "true; doubtful; n3: full; n3: slow"],
    [{ ...connected, ...lags(1, 1_001), alarms: [warning] }, `true; doubtful; n3: slow; ${lagging}`],
    [reports({ disk: "stalled" }), "true; failed"],
    [reports({ state: "MISCONF" }), "true; failed; n3 is not ready: MISCONF"],
    [{ ...reports(full), alarms: [critical] }, "true; doubtful; n3: full"],
    [{ ...reports({ ...full, notReady: "x" }), alarms: [critical] }, "true; failed; n3: full"],
    [{ ...reports({ notReady: "slow" }), alarms: [critical, warning] }, "true; doubtful; n3: full; n3: slow"],
    [{ ...reports({ notReady: "x" }), alarms: [warning] }, "true; doubtful; n3: slow; n3 is not ready: x"],
  ] as const)
    assert.equal(assess(fields), expected, JSON.stringify(fields));
});

test("without a leader, an unreachable member is down, and the others are not blamed for being unready", () => {
  assert.equal(assess(unreachable, ""), "false; -; There is no leader");
  assert.equal(assess(reports({ notReady: "no leader" }), ""), "true; -; There is no leader");
});
