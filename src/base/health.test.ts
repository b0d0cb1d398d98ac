import assert from "node:assert/strict";
import { test } from "node:test";
import {
  assessHealth,
  type MemberHealth,
  notJoinedAlarm,
  preventsRestart,
  refusalAlarm,
  summaries,
} from "./health.ts";

const states: Readonly<Record<string, Partial<MemberHealth>>> = {
  up: {},
  down: { isUp: false },
  unknown: { isUp: undefined },
  failed: { impairment: "failed" },
  doubtful: { impairment: "doubtful" },
  loading: { alarms: [refusalAlarm("LOADING the data is being loaded")] },
  full: { alarms: [refusalAlarm("MISCONF the disk is full")] },
  unjoined: { alarms: [notJoinedAlarm] },
};

/** Returns the first problem of the voters n1, n2 and so on. */
function problemOf(line: string, leader: string | undefined, writeQuorum = 0): string {
  const members = line
    .split(" ")
    .map((state, i) => ({ id: `n${i + 1}`, isVoter: true, isUp: true, alarms: [], ...states[state] }));
  const [problem] = assessHealth(members, leader, writeQuorum).problems;
  return `${problem?.headline}: ${problem?.detail}`;
}

test("a problem says how many voters may still fail, and which ones need attention", () => {
  for (const [line, writeQuorum, expected] of [
    [
      "up up up up down",
      0,
      /^n5 does not answer: 4 of 5 voters are available; 1 more can fail\. Restart n5,/,
    ],
    ["up up up doubtful down", 0, /4 of 5 voters are available; writes stop if one more fails/],
    ["up up up unknown down", 0, /4 of 5 voters are available; writes stop if one more fails/],
    ["up failed down", 0, /^Writes are refused: 1 of 3 voters is available .* Restart n3,/],
    ["up failed failed", 0, /^Writes are refused: .* See the problems of n2 and n3\.$/],
    ["up up up", 4, /^Writes are refused: .* Lower write-quorum/],
  ] as const)
    assert.match(problemOf(line, "n1", writeQuorum), expected);
});

test("a missing leader is no problem only if the one known node is loading or has not joined", () => {
  for (const [line, expected] of [
    ["loading", /^n1: loading data/],
    ["unjoined", /^n1: has not joined/],
    ["full", /^There is no leader/],
    ["loading up", /^There is no leader/],
  ] as const)
    assert.match(problemOf(line, undefined), expected);
  assert.equal(problemOf("full", "n1"), "n1: commands are refused: The disk is full.");
});

test("a mismatch and an expired certificate prevent a restart", () => {
  const found = Object.values(summaries).filter((summary) => preventsRestart({ ...notJoinedAlarm, summary }));
  assert.deepEqual(found, [summaries.mismatch, summaries.expired]);
});
