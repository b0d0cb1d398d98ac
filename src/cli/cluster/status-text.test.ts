import assert from "node:assert/strict";
import { test } from "node:test";
import colors from "picocolors";
import type { ClusterStatus, MemberStatus, NodeReport } from "../../remote/cluster-status.ts";
import { statusText } from "./status-text.ts";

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
  assert.doesNotMatch(text, /without any|still connected to the leader/);
});

test("a leader that its follower has lost contact with does not count as leader", () => {
  assert.match(render("n2", { isConnected: false }), /CRITICAL There is no leader/);
});
