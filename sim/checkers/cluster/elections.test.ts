import assert from "node:assert/strict";
import { test } from "node:test";
import { LeadersTime } from "./leaders-time.ts";
import { Leadership } from "./leadership.ts";
import { MemberChanges } from "./member-changes.ts";
import { PreVotes, type VoterState } from "./pre-votes.ts";
import { ReadPoints } from "./read-points.ts";
import { type HandingOver, Succession } from "./succession.ts";
import { WallTime } from "./wall-time.ts";

const stickyMs = 500;
const tickMs = 10;
const last = { term: 3, index: 7 };
const n1: VoterState = { node: "n1", role: "follower", term: 3, leaderId: "n3", last, knowsMembers: true };

/** Returns the violations after n2 requests a pre-vote from n1 in n1's term and gets this response. */
function answered(
  isGranted: boolean,
  {
    voterState = n1,
    asksWith = last,
    lastContactMs,
  }: { voterState?: VoterState; asksWith?: typeof last; lastContactMs?: number } = {},
): string[] {
  const checker = new PreVotes(stickyMs, tickMs);
  const process = {};
  if (lastContactMs !== undefined)
    checker.confirmed(process, { leader: "n3", term: 3, atMs: 10_000 - lastContactMs });
  checker.asked(process, "n2", 3, asksWith);
  checker.answered(process, voterState, "n2", isGranted, 10_000);
  return checker.finish().map(({ text }) => text);
}

test("a pre-vote goes by term and log where no leader with a majority was just heard", () => {
  assert.deepEqual(answered(true), []);
  assert.match(answered(false)[0]!, /^n1, follower in term 3, would not vote for n2 in term 4, and has no/);
  const behind = { term: 2, index: 9 };
  assert.deepEqual(answered(false, { asksWith: behind }), []);
  assert.match(answered(true, { asksWith: behind })[0]!, /whose term or log is out of date/);
  assert.match(answered(true, { voterState: { ...n1, term: 4 } })[0]!, /whose term or log is out of date/);
  assert.match(
    answered(true, { voterState: { ...n1, knowsMembers: false } })[0]!,
    /whose term or log is out of date/,
  );
});

test("who leads, or has just heard a leader with a majority, grants none", () => {
  assert.deepEqual(answered(false, { lastContactMs: 100 }), []);
  assert.match(answered(true, { lastContactMs: 100 })[0]!, /has just heard its leader/);
  assert.match(answered(true, { voterState: { ...n1, role: "leader", leaderId: "n1" } })[0]!, /just heard/);
  // The leader was heard long ago, or too close to the timeout to decide.
  assert.deepEqual(answered(true, { lastContactMs: 600 }), []);
  assert.match(answered(false, { lastContactMs: 600 })[0]!, /has no leader/);
  for (const isGranted of [true, false]) assert.deepEqual(answered(isGranted, { lastContactMs: 505 }), []);
});

test("a leader that was given up, or is another one, binds nobody", () => {
  assert.match(
    answered(false, { lastContactMs: 100, voterState: { ...n1, leaderId: "n4" } })[0]!,
    /has no leader/,
  );
  const checker = new PreVotes(stickyMs, tickMs);
  const process = {};
  checker.confirmed(process, { leader: "n3", term: 3, atMs: 100 });
  checker.leaderGone(process);
  checker.asked(process, "n2", 3, last);
  checker.answered(process, { ...n1, role: "preCandidate", leaderId: undefined }, "n2", true, 150);
  assert.deepEqual(checker.finish(), []);
});

test("a timeout ends an old confirmation even if the margin grows, but not one of the same step", () => {
  const violations = (confirmedMs: number): number => {
    const checker = new PreVotes(stickyMs, tickMs);
    const process = {};
    checker.confirmed(process, { leader: "n3", term: 3, atMs: confirmedMs });
    checker.timedOut(process, 600);
    checker.asked(process, "n2", 3, last);
    checker.answered(process, { ...n1, marginMs: 1_500 }, "n2", true, 1_000);
    return checker.finish().length;
  };
  assert.deepEqual([violations(0), violations(600)], [0, 1]);
});

test("nobody asks for votes without the pre-votes of others", () => {
  const checker = new PreVotes(stickyMs, tickMs);
  checker.campaigned("n2", 4, ["n2"]);
  const process = {};
  checker.asked(process, "n2", 3, last);
  checker.answered(process, n1, "n2", true, 0);
  checker.campaigned("n2", 4, ["n1", "n2", "n3"]);
  assert.deepEqual(checker.finish(), []);
  checker.campaigned("n2", 5, ["n1", "n2", "n3"]);
  assert.match(checker.finish()[0]!.text, /^n2 asks for votes in term 5 with pre-votes of 0 others/);
});

test("whoever asks is answered, unless the process says nothing any more", () => {
  const checker = new PreVotes(stickyMs, tickMs);
  const [answering, silent] = [{}, {}];
  checker.asked(answering, "n2", 3, last);
  checker.answered(answering, n1, "n2", true, 0);
  checker.taken(answering);
  checker.spoke(answering, "n1");
  checker.asked(silent, "n2", 3, last);
  checker.taken(silent);
  assert.deepEqual(checker.finish(), []);
  checker.spoke(silent, "n1");
  assert.match(checker.finish()[0]!.text, /^n1 did not answer the pre-vote of n2, but kept running/);
});

test("a leader that hears no majority leads no more", () => {
  const checker = new Leadership(300);
  const process = {};
  const voters = ["n1", "n2", "n3"];
  const leadUntil = (fromMs: number, toMs: number): void => {
    for (let ms = fromMs; ms <= toMs; ms += 50) checker.leads(process, "n1", 2, voters, ms);
  };
  leadUntil(0, 300);
  checker.received(process, "n2", 2, 300);
  leadUntil(300, 600);
  assert.deepEqual(checker.finish(), []);
  // A response from another term does not count.
  checker.received(process, "n3", 1, 600);
  // After a pause, the leader has not checked its clock yet.
  leadUntil(2_000, 2_050);
  checker.received(process, "n2", 2, 2_050);
  leadUntil(2_060, 2_300);
  assert.deepEqual(checker.finish(), []);
  leadUntil(2_350, 2_500);
  assert.match(checker.finish()[0]!.text, /^n1 leads term 2, and has not heard 2 of 3 voters for 300 ms/);
});

test("a leader commits by entries of its own term", () => {
  const checker = new Leadership(300);
  const process = {};
  // The first commit index is inherited from an earlier term, and the next is that of the leader's first
  // entry.
  checker.commits(process, "n1", 3, 5, 2);
  checker.commits(process, "n1", 3, 8, 3);
  checker.commits(process, "n1", 3, 8, 3);
  checker.commits({}, "n2", 4, 7, 2);
  assert.deepEqual(checker.finish(), []);
  checker.commits(process, "n1", 5, 8, 3);
  checker.commits(process, "n1", 5, 9, 4);
  assert.match(checker.finish()[0]!.text, /^n1 leads term 5, and has committed entry 9 of term 4/);
});

test("a leader's time goes with its monotonic clock, and never back", () => {
  const checker = new LeadersTime();
  const process = {};
  const report = (upMs: number, timeMs: number, term = 3, sleptMs = 0) =>
    checker.reported(process, "n1", { term, timeMs, upMs, sleptMs, appliedMs: 0, isCatchingUp: false });
  report(0, 1_000);
  report(100, 1_110);
  report(200, 1_200);
  // Time that passed under another leader is not checked.
  report(300, 90_000, 5);
  assert.deepEqual(checker.finish(), []);
  report(400, 90_150, 5);
  assert.match(checker.finish()[0]!.text, /^n1, which leads term 5, lets 150 ms pass in 100.0 ms/);
  report(400, 90_149, 5);
  assert.match(checker.finish()[1]!.text, /lets -1 ms pass in 0.0 ms/);
  // The machine sleeps. The node detects it immediately, then after a moment, and finally not at all.
  report(10_400, 100_149, 5, 10_000);
  report(20_400, 100_150, 5, 20_000);
  report(20_401, 110_150, 5, 20_000);
  assert.equal(checker.finish().length, 2);
  report(30_400, 110_151, 5, 30_000);
  assert.equal(checker.finish().length, 2);
  report(30_403, 110_154, 5, 30_000);
  assert.match(checker.finish()[2]!.text, /lets 4 ms pass in 10002.0 ms/);
  // A sleep that is only just within the tolerance is detected after a moment too.
  report(33_503, 110_160, 5, 33_094);
  report(33_507, 113_258, 5, 33_094);
  assert.equal(checker.finish().length, 3);
});

test("a new leader's time may jump to that of an inherited entry, and no further", () => {
  const violations = (timeMs: number, isCatchingUp: boolean): number => {
    const checker = new LeadersTime();
    const process = {};
    const first = { term: 3, timeMs: 1_000, upMs: 0, sleptMs: 0, appliedMs: 900, isCatchingUp };
    checker.reported(process, "n1", first);
    checker.reported(process, "n1", { ...first, timeMs, upMs: 50, appliedMs: 2_000 });
    return checker.finish().length;
  };
  assert.deepEqual([violations(2_020, true), violations(2_100, true), violations(2_020, false)], [0, 1, 1]);
});

test("a wall clock is followed when it has stood for a while, and not before", () => {
  const checker = new WallTime();
  checker.appended("n1", [{ offMs: 0, stoodMs: 3_100 }]);
  // The offset follows an earlier reading of the clock, not its current one.
  checker.appended("n1", [{ offMs: 30_000, stoodMs: 500 }]);
  assert.deepEqual(checker.finish(), []);
  checker.appended("n1", [{ offMs: 0, stoodMs: 500 }]);
  assert.match(checker.finish()[0]!.text, /^n1 follows a wall clock 500 ms after that was set/);
});

test("a leader changes members one change at a time, and none before it has committed in its term", () => {
  const checker = new MemberChanges();
  const change = { node: "n1", term: 3, index: 9, before: 4, commitIndex: 8, commitTerm: 3 };
  checker.appended(change);
  checker.appended({ ...change, commitTerm: undefined });
  assert.deepEqual(checker.finish(), []);
  checker.appended({ ...change, index: 11, before: 9 });
  assert.match(checker.finish()[0]!.text, /by entry 11, and those of entry 9 are not committed: 8 is/);
  checker.appended({ ...change, commitTerm: 2 });
  assert.match(checker.finish()[1]!.text, /has committed nothing of its term/);
});

test("who hands over takes nothing new, and gives up in time", () => {
  const checker = new Succession(300, 3_000);
  const process = {};
  const handsOver = (atMs: number, given: Partial<HandingOver> = {}): void =>
    checker.handsOver(process, {
      ...{ node: "n1", term: 4, to: "n2", firstTick: 0, lastIndex: 9, atMs },
      ...given,
    });
  for (const atMs of [0, 1_000, 3_000]) handsOver(atMs);
  checker.leadsOn(process);
  handsOver(3_100, { lastIndex: 12 });
  // The next transfer to the same member begins in the step in which the last one times out.
  for (const atMs of [6_200, 7_000, 8_000]) handsOver(atMs, { lastIndex: 12, firstTick: 620 });
  // The leader is late after a pause, and then notices.
  for (const atMs of [9_999, 10_000]) handsOver(atMs, { lastIndex: 12, firstTick: 620 });
  checker.leadsOn(process);
  assert.deepEqual(checker.finish(), []);
  handsOver(20_000);
  handsOver(20_001, { lastIndex: 10 });
  // Starting the same transfer again does not extend its timeout.
  for (const atMs of [23_001, 23_002, 23_101, 23_201]) handsOver(atMs, { firstTick: 299 });
  assert.deepEqual(
    checker.finish().map(({ text }) => text),
    [
      "n1, which leads term 4 and hands over to n2, has appended entry 10.",
      "n1, which leads term 4 and hands over to n2, has not given up after 3000 ms.",
    ],
  );
});

test("a member that is asked to campaign has all entries", () => {
  const checker = new Succession(300, 3_000);
  checker.sentTimeoutNow({ node: "n1", to: "n2", lastIndex: 9 }, 9);
  assert.deepEqual(checker.finish(), []);
  checker.sentTimeoutNow({ node: "n1", to: "n2", lastIndex: 9 }, 8);
  assert.match(checker.finish()[0]!.text, /^n1 asked n2 to campaign at match index 8, but/);
});

test("a read sees what was committed before it was asked for", () => {
  const checker = new ReadPoints();
  checker.read({ node: "n1", what: "GET a", appliedIndex: 7, committedBefore: 7 });
  assert.deepEqual(checker.finish(), []);
  checker.read({ node: "n1", what: "GET a", appliedIndex: 6, committedBefore: 7 });
  assert.match(checker.finish()[0]!.text, /^n1 answered GET a with entries up to 6, and 7 was committed/);
});

test("a read sees the time at which it arrived", () => {
  const checker = new ReadPoints();
  checker.readAt("n1", "GET a", 100, 100);
  assert.deepEqual(checker.finish(), []);
  checker.readAt("n1", "GET a", 99, 100);
  assert.match(checker.finish()[0]!.text, /^n1 answered GET a as of 99/);
});
