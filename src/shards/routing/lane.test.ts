import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShardParts } from "../parts.ts";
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
