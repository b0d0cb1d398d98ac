import assert from "node:assert/strict";
import { test } from "node:test";
import { slotsMoving } from "../../engine/executor/slot-check.ts";
import { encodeCall } from "../../replica/caller.ts";
import { Hold } from "../../replica/hold.ts";
import type { Connection } from "../../server/connection/connection.ts";
import { Watches } from "../../server/connection/watches.ts";
import type { ShardParts } from "../parts.ts";
import { Forwarder } from "./forwarder.ts";
import { BlockingJob } from "./jobs/blocking.ts";
import type { ShardLink } from "./link.ts";
import { refusalType } from "./link-protocol.ts";
import type { Links } from "./links.ts";
import type { Sharing } from "./sharing.ts";

/** Forwards a command to a shard that refuses it after each second. Resolves with when it fails, if within a minute. */
async function failureMsOf(line: string): Promise<number | undefined> {
  let nowMs = 0;
  const ignore = (): void => {};
  const clock = {
    monotonicMs: () => nowMs,
    nextTurn: queueMicrotask,
    after: (_: number, task: () => void) => {
      queueMicrotask(task);
      return { cancel: ignore };
    },
  };
  const parts = {
    server: { clock, coarseMs: 0, settings: { writeTimeoutMs: 5_000 }, replica: {} },
    directory: { map: [{ shard: 1, first: 0, last: 16_383 }], refresh: ignore },
  } as unknown as ShardParts;
  const link = {
    flushSoon: ignore,
    actAs: ignore,
    setShared: ignore,
    send: ignore,
    acknowledgeFreeze: ignore,
  } as unknown as ShardLink;
  const links: Pick<Links, "lease" | "release"> = {
    lease: (_shard, _startMs, take) => take(link),
    release: ignore,
  };
  const connection = {
    isGone: true,
    hold: new Hold(ignore),
    state: { watched: new Watches() },
  } as unknown as Connection;
  const job = new BlockingJob({ min: 0, max: 0 }, encodeCall(line.split(" ")).copy(), clock);
  new Forwarder(parts, links as Links, {} as Sharing, connection).add(job);
  while (job.reply === undefined && nowMs < 60_000) {
    link.user!.flushing!(link);
    nowMs += 1_000;
    link.user!.reply(Buffer.from(`${refusalType}${slotsMoving}\r\n`));
    await new Promise(setImmediate);
  }
  return job.reply?.includes("CLUSTERDOWN") ? nowMs : undefined;
}

test("a blocking command that is returned repeatedly fails one write timeout after its own timeout", async () => {
  assert.equal(await failureMsOf("BLPOP queue 10"), 17_000);
  assert.equal(await failureMsOf("BLPOP queue 0"), undefined);
});
