import assert from "node:assert/strict";
import { test } from "node:test";
import { Consumer } from "../../src/client/coordination/consumer.ts";
import { GroupMember } from "../../src/client/coordination/group-member.ts";
import { KvClientError } from "../../src/client/errors.ts";
import { EvictionWarning } from "../../src/client/jobs/eviction-warning.ts";
import { RefusedJobs } from "../../src/client/jobs/refused-jobs.ts";
import { type Fault, failWith, VirtualJobs } from "./virtual-jobs.ts";

// When the parts of a consumer try again after an error, and what they report.

const oom = new KvClientError("OOM", "OOM");
const fault = (code: string): Fault => failWith(code, code);
const [full, outage, denied, noGroup] = [fault("OOM"), fault("TIMEOUT"), fault("NOPERM"), fault("NOGROUP")];

/** Returns a member of the group "g" that records its interruptions in `run.errors`. */
function memberOf(run: VirtualJobs, signal = new AbortController().signal): GroupMember {
  const onInterrupted = ({ code }: KvClientError) => run.errors.push(code);
  return new GroupMember(run.coordinator, "jobs", "g", { takeOver: 450, onInterrupted, signal });
}

function refusedJobsOf(run: VirtualJobs, member = memberOf(run)): RefusedJobs {
  return new RefusedJobs(run.coordinator, member, ["schedule", "dead"]);
}

test("an interruption is reported once per kind, and one of a third of takeOver defers takeovers", async () => {
  await using run = await VirtualJobs.start();
  const slow: Fault = () => run.pass(500);
  for (const [method, faults, reported, defers] of [
    ["retry", [slow], "", false],
    ["retry", [outage], "TIMEOUT", false],
    ["retry", [outage, outage], "TIMEOUT", true],
    ["retry", [full, full], "OOM", false],
    ["retry", [outage, full, outage, full], "TIMEOUT,OOM", true],
    ["fetch", [noGroup, noGroup], "", false],
    ["fetch", [outage], "TIMEOUT", false],
    ["fetch", [outage, noGroup], "TIMEOUT", true],
  ] as const) {
    const member = memberOf(run);
    // The second round shows that the first interruption has ended.
    for (let round = 0; round < 2; round++) {
      run.faults.DEL = [...faults];
      await member[method](() => member.write("DEL", "k").then(() => []));
      assert.deepEqual([run.errors.splice(0).join(), member.resumedMs > 0], [reported, defers]);
    }
  }
  for (const endMs of [149, 150]) {
    const times = [0, endMs];
    run.coordinator.monotonicMs = () => times.shift()!;
    const member = memberOf(run);
    await member.retry(async (continuesAfter) => continuesAfter(new KvClientError("TIMEOUT", "")));
    assert.equal(member.resumedMs === endMs, endMs === 150);
  }
});

test("an interruption lasts until all of its requests have ended", async () => {
  await using run = await VirtualJobs.start();
  const { interruptions } = memberOf(run);
  const [first, second] = [{}, {}];
  for (const request of [first, second]) interruptions.reportOutcome(request, oom);
  interruptions.end(first);
  interruptions.reportOutcome(first, oom);
  assert.deepEqual(run.errors, ["OOM"]);
});

test("a stopped consumer neither retries nor reports an error", async () => {
  await using run = await VirtualJobs.start("a");
  await run.call("XGROUP CREATE jobs g 0");
  const member = memberOf(run, AbortSignal.abort());
  const outcome = member.retry((continuesAfter) => Promise.reject(continuesAfter(oom) || oom));
  await assert.rejects(outcome, oom);
  await refusedJobsOf(run, member).suspend("1-1", 1, oom);
  assert.deepEqual(run.errors, []);
});

test("a group is created once, and only a full store is a reason to try other ways", async () => {
  await using run = await VirtualJobs.start();
  const fetch = async (member = memberOf(run)): Promise<string> => {
    await member.fetch(async () => []);
    return String(run.requests.splice(0).map(([name]) => name));
  };
  run.faults.XGROUP = [denied];
  await assert.rejects(fetch(), { code: "NOPERM" });
  const member = memberOf(run);
  assert.deepEqual([await fetch(member), await fetch(member)], ["XGROUP,XGROUP", ""]);
  for (const [createGroup, expected] of [
    [[], "XGROUP,createGroup"],
    [[denied], "XGROUP,createGroup,EXEC"],
  ] as const) {
    Object.assign(run.faults, { XGROUP: [full], createGroup: [...createGroup], DEL: [noGroup] });
    const other = memberOf(run);
    assert.equal(await fetch(other), expected);
    await other.fetch(() => other.write("DEL", "k").then(() => []));
    assert.deepEqual([run.errors, run.requests.splice(0).length], [[], 3], "the group was known to exist");
  }
});

test("an overdue entry is returned to the group, unless the application may have received it", async () => {
  for (const hasForgotten of [false, true]) {
    await using run = await VirtualJobs.start("a");
    const member = memberOf(run);
    await member.fetch(() => member.read(1, 0));
    await run.pass(500);
    member.claims.abandon(member.claims.add("1-1"));
    await run.pass(hasForgotten ? 1_000 : 0);
    member.claims.add("1-2");
    await member.release();
    assert.deepEqual(await run.owners(), [hasForgotten ? "consumer" : "kvorum:returned"]);
  }
});

test("a loop polls less often while that is denied, and keeps an entry that arrives while a poll fails", async () => {
  await using run = await VirtualJobs.start();
  const late: Fault = (send) => run.jobs.add("a").then(() => run.pass(10).then(() => outage(send)));
  run.faults.XPENDING = [noGroup, denied, async () => true, late];
  const tasks = new Consumer(run.coordinator, "jobs", "g", {}).tasks();
  const { value } = await tasks.next();
  assert.deepEqual([value!.fields, run.timesOf("XPENDING")], [{ payload: '"a"' }, [0, 50, 5_050, 6_050]]);
  await Promise.all([tasks.next(), run.jobs.add("b")]);
  assert.deepEqual(run.timesOf("release"), [6_050], "the failed poll may have claimed entries");
});

test("the wait of a job doubles each time that it is refused again, until the probe is refused too", async () => {
  await using run = await VirtualJobs.start();
  const id = await run.jobs.add("a");
  await run.call("XGROUP CREATE jobs g 0");
  const member = memberOf(run);
  const refused = refusedJobsOf(run, member);
  const resumesAfter = async (ms: number): Promise<boolean> => {
    await run.call(`XCLAIM jobs g kvorum:refused 0 ${id} FORCE IDLE ${ms}`);
    await refused.resume(1);
    return String(await run.owners()) === "kvorum:returned";
  };
  for (const seconds of [1, 2, 4, 8, 16, 32, 64, 128, 256, 300]) {
    for (let i = 0; i < 2; i++) await refused.suspend(id, 1, oom);
    assert.deepEqual([refused.exist, refused.inSuccession], [true, 2]);
    assert.equal(await resumesAfter(seconds * 900), false);
    await refused.suspend(id, 1, oom);
    assert.deepEqual([await resumesAfter(seconds * 1_000), await resumesAfter(0)], [true, false]);
  }
  refused.update(true);
  run.faults.ZADD = [outage, full];
  const resumes = [];
  for (const ms of [0, 1_000, 900, 100]) resumes.push(await run.pass(ms).then(() => resumesAfter(1_000)));
  assert.deepEqual(resumes, [false, false, false, true]);
  refused.update(false);
  assert.equal(refused.exist, false);
  await refused.suspend(id, 1, oom);
  assert.deepEqual([run.errors, await run.call("EXISTS schedule")], [["OOM", "TIMEOUT", "OOM"], 0]);
});

test("the probe decides whether the store has caused a handler's error, and is repeated only after a timeout", async () => {
  await using run = await VirtualJobs.start();
  await run.call("XADD dead * job 1-1");
  const timeout = new KvClientError("TIMEOUT", "");
  const circular = new Error("");
  circular.cause = circular;
  for (const [error, faults, cause, probes] of [
    [circular, [], undefined, 0],
    [timeout, [denied], undefined, 1],
    [timeout, [outage], undefined, 2],
    [timeout, [outage, outage], "TIMEOUT", 2],
    [oom, [full], "OOM", 1],
  ] as const) {
    run.faults.ZADD = [...faults];
    const found = await refusedJobsOf(run).causeOf(error);
    assert.deepEqual([found?.code, run.requests.splice(0).length], [cause, probes]);
  }
  assert.doesNotMatch(String(await run.call("INFO errorstats")), /WRONGTYPE/);
});

test("the request for the eviction policy is repeated only if it may succeed", async () => {
  await using run = await VirtualJobs.start();
  const warning = new EvictionWarning(run.coordinator, "g");
  run.faults.HELLO = [outage, denied];
  for (let poll = 0; poll < 3; poll++) {
    for (let i = 0; i < 2; i++) void warning.check();
    await run.pass(100);
  }
  assert.deepEqual(run.timesOf("HELLO"), [0, 100]);
});
