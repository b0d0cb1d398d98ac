import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardParts } from "../parts.ts";
import type { Job } from "./jobs/job.ts";
import { SingleJob } from "./jobs/single.ts";
import { type LaneOwner, ShardLane } from "./lane.ts";
import type { ShardLink } from "./link.ts";
import { LinkSession } from "./link-session.ts";
import type { Links } from "./links.ts";

test("a write waits for the replies of the read-only functions before it, which are not stored", () => {
  const ignore = (): void => {};
  const sent: string[] = [];
  const session = new LinkSession(0);
  session.opened(1, 0);
  const { validUntilMs } = session;
  const send = (request: Buffer): number =>
    sent.push(/next|read/.exec(String(request))?.[0].toUpperCase() ?? String(request));
  const link = { session, send, flushSoon: ignore, actAs: ignore, setShared: ignore } as unknown as ShardLink;
  const links: Pick<Links, "lease" | "watchIfDelayed"> = {
    lease: (_shard, _startMs, take) => take(link),
    watchIfDelayed: ignore,
  };
  const owner = { finished: ignore } as unknown as LaneOwner;
  const lane = new ShardLane(1, owner, links as Links, { server: { coarseMs: 5 } } as ShardParts);
  for (const name of ["FCALL", "FCALL", "SET"]) {
    const job = new SingleJob({ min: 0, max: 0 }, Buffer.from(name));
    job.isWrite = job.canBeNumbered = true;
    job.hasNoWrites = name === "FCALL";
    lane.send(job, job);
  }
  for (const expected of ["READ FCALL READ FCALL", ""]) {
    lane.flushing(link);
    assert.equal(sent.splice(0).join(" "), expected);
    lane.reply(Buffer.from(":1\r\n"));
  }
  assert.equal(session.validUntilMs, validUntilMs, "only a logged command renews the session");
  lane.flushing(link);
  assert.deepEqual(sent, ["NEXT", "SET"]);
  assert.equal(session.validUntilMs, validUntilMs + 5);
});

/** Sends reads at the given times, then a write at 0 ms that has to wait for them. The timeout is 5 s. */
function startStalledLane(...startsMs: readonly number[]) {
  const ignore = (): void => {};
  const time = { nowMs: 0, reachDeadline: ignore };
  const session = new LinkSession(0);
  session.opened(1, 0);
  const link = {
    session,
    send: ignore,
    flushSoon: ignore,
    actAs: ignore,
    setShared: ignore,
    destroy: () => lane.broken(),
  } as unknown as ShardLink;
  const links: Pick<Links, "lease" | "release" | "watchIfDelayed"> = {
    lease: (_shard, _startMs, take) => take(link),
    release: ignore,
    watchIfDelayed: (_startMs, onTimeout) => {
      time.reachDeadline = onTimeout;
    },
  };
  const outcomes = new Map<Job, string>();
  const finished: LaneOwner["finished"] = (job, _shard, isRefused) =>
    void outcomes.set(job, isRefused ? "retried" : "failed");
  const server = {
    coarseMs: 0,
    clock: { monotonicMs: () => time.nowMs },
    settings: { writeTimeoutMs: 5_000 },
  };
  const owner = { finished, emptied: ignore } as unknown as LaneOwner;
  const lane: ShardLane = new ShardLane(1, owner, links as Links, { server } as ShardParts);
  const jobs = [...startsMs, 0].map((startMs, i) => {
    const job = new SingleJob({ min: 0, max: 0 }, Buffer.alloc(0));
    job.startMs = startMs;
    job.isWrite = job.canBeNumbered = i === startsMs.length;
    lane.send(job, job);
    lane.flushing(link);
    return job;
  });
  return { lane, time, outcomes: () => jobs.map((job) => outcomes.get(job)) };
}

test("a write that has spent its timeout waiting for a failed read is not sent", () => {
  const { lane, time, outcomes } = startStalledLane(0);
  time.nowMs = 5_000;
  lane.reply(Buffer.from("-CLUSTERDOWN no leader\r\n"));
  assert.deepEqual(outcomes(), ["failed", "failed"]);
});

test("after a link is closed at a deadline, only the reads with time left are retried", () => {
  const { time, outcomes } = startStalledLane(0, 3_000);
  time.nowMs = 5_000;
  time.reachDeadline();
  assert.deepEqual(outcomes(), ["failed", "retried", "failed"]);
});
