import assert from "node:assert/strict";
import { test } from "node:test";
import { slotsMoving } from "../../engine/executor/slot-check.ts";
import type { ShardParts } from "../parts.ts";
import type { Job } from "./jobs/job.ts";
import { SingleJob } from "./jobs/single.ts";
import { type LaneOwner, ShardLane } from "./lane.ts";
import type { ShardLink } from "./link.ts";
import { memberUnfit, refusalType } from "./link-protocol.ts";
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

/** A client's lanes to one shard, with a write timeout of 5 s. `events` has what happens to links and commands. */
function startClient() {
  const ignore = (): void => {};
  const time = { nowMs: 0, reachDeadline: ignore };
  const events: string[] = [];
  const record = (event: string) => (): void => void events.push(event);
  const session = new LinkSession(0);
  session.opened(1, 0);
  const link = {
    ...{ session, isReusable: true, hasWatches: false, target: { avoid: record("avoid") } },
    ...{ send: ignore, flushSoon: ignore, actAs: ignore, setShared: ignore, acknowledgeFreeze: ignore },
    destroy: () => link.user!.broken(),
  } as unknown as ShardLink;
  const links: Pick<Links, "lease" | "release" | "watchIfDelayed"> = {
    lease: (_shard, _startMs, take) => {
      events.push("lease");
      take(link);
    },
    release: record("release"),
    watchIfDelayed: (_startMs, onTimeout) => {
      time.reachDeadline = onTimeout;
    },
  };
  const finished: LaneOwner["finished"] = (job, _shard, isRefused) => {
    if (!isRefused) job.settle();
    events.push(isRefused ? "retry" : /\w+/.exec(String(job.reply))![0]);
  };
  const owner = { finished, emptied: ignore } as unknown as LaneOwner;
  const server = {
    coarseMs: 0,
    clock: { monotonicMs: () => time.nowMs },
    settings: { writeTimeoutMs: 5_000 },
  };
  /** Sends commands in a new lane, one per event loop iteration. A write then waits for the reads before it. */
  const send = (...commands: readonly Partial<Job>[]): ShardLane => {
    const lane = new ShardLane(1, owner, links as Links, { server } as ShardParts);
    for (const fields of commands) {
      const job = Object.assign(new SingleJob({ min: 0, max: 0 }, Buffer.alloc(0)), { startMs: 0 }, fields);
      lane.send(job, job);
      lane.flushing(link);
    }
    return lane;
  };
  return { time, link, owner, send, events: () => events.splice(0).join(" ") };
}

const write = { isWrite: true, canBeNumbered: true };
const [ok, noLeader] = [Buffer.from("+OK\r\n"), Buffer.from("-LOADING no leader\r\n")];
const unfit = Buffer.from(`${refusalType}${memberUnfit}\r\n`);

test("after a member's failure, commands move to another one until four fifths of their timeout", () => {
  for (const [nowMs, reply, writeStartMs, expected] of [
    [3_999, noLeader, 0, "lease avoid retry retry"],
    [4_000, noLeader, 0, "lease release CLUSTERDOWN LOADING"],
    [4_000, noLeader, 1, "lease LOADING"],
    [5_000, ok, 0, "lease OK"],
  ] as const) {
    const { time, send, events } = startClient();
    const lane = send({}, { ...write, startMs: writeStartMs });
    time.nowMs = nowMs;
    lane.reply(reply);
    assert.equal(events(), expected);
  }
});

test("a command that has been sent gets its reply, although an earlier one has timed out", () => {
  const { time, send, events } = startClient();
  const lane = send({}, {});
  time.nowMs = 5_000;
  for (const reply of [noLeader, ok]) lane.reply(reply);
  assert.equal(events(), "lease LOADING release OK");
});

test("after a link is closed at a deadline, only the reads with time left are retried", () => {
  const { time, send, events } = startClient();
  send({}, { startMs: 3_000 }, write);
  time.nowMs = 5_000;
  time.reachDeadline();
  assert.equal(events(), "lease CLUSTERDOWN retry CLUSTERDOWN");
});

test("a write that waits for a read is sent as soon as that is answered", (t) => {
  const { link, send } = startClient();
  const lane = send({}, write);
  const { mock } = t.mock.method(link, "flushSoon");
  lane.reply(ok);
  assert.equal(mock.callCount(), 1);
});

test("a link with watches stays with its client, unless it is lost or its member cannot serve the shard", () => {
  const { link, owner, send, events } = startClient();
  send({ hasWatches: true }).reply(ok);
  const lane = send({});
  assert.equal(owner.watchLinks!.size, 0);
  lane.reply(ok);
  assert.equal(events(), "lease OK OK");
  assert.equal(owner.watchLinks!.get(1), link);

  send({}).reply(Buffer.from(`${refusalType}${slotsMoving}\r\n`));
  send({}).reply(unfit);
  assert.equal(events(), "retry avoid release retry");

  send({}).reply(ok);
  link.session!.validUntilMs = -1;
  send(write).reply(noLeader);
  assert.equal(events(), "lease OK avoid release retry");

  send({}).reply(ok);
  Object.assign(link, { isReusable: false });
  send({});
  assert.equal(events(), "lease OK lease");
});
