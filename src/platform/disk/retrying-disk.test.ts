import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { synced, written } from "../../../test/support/disk/calls.ts";
import { diskSuite } from "../../../test/support/disk/suite.ts";
import { HandClock } from "../../../test/support/log/harness.ts";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../awake.ts";
import { systemClock } from "../clock.ts";
import { silentLogger } from "../logger.ts";
import { DiskError } from "./disk.ts";
import { RetryingDisk } from "./retrying-disk.ts";

const awake = stayAwake();
after(() => awake.cancel());

diskSuite("a patient disk", async () => {
  const disk = new SimDisk();
  await disk.makeDirectory("/root");
  return { disk: new RetryingDisk(disk, systemClock, silentLogger), root: "/root" };
});

/** Advances the clock until `work` settles. Resolves with the elapsed time. */
async function waited(clock: HandClock, work: Promise<unknown>): Promise<number> {
  let isOver = false;
  const startMs = clock.monotonicMs();
  const over = work
    .catch(() => {})
    .finally(() => {
      isOver = true;
    });
  while (!isOver) {
    clock.move(5);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await over;
  return clock.monotonicMs() - startMs;
}

function coded(code: string): (error: unknown) => boolean {
  return (error) => error instanceof DiskError && error.code === code;
}

test("a call is retried for a limited time, and this is reported once", async () => {
  const disk = new SimDisk();
  const clock = new HandClock();
  const logged: string[] = [];
  const logger = { ...silentLogger, error: (line: string) => void logged.push(line) };
  const retrying = new RetryingDisk(disk, clock, logger);
  disk.inject({ call: "list", code: "EMFILE", times: Number.POSITIVE_INFINITY });
  const list = retrying.list("/");
  const ms = await waited(clock, list);
  await assert.rejects(list, coded("EMFILE"));
  assert.ok(ms >= limits.diskRetryMsMax && ms < 2 * limits.diskRetryMsMax, `${ms} ms`);
  assert.equal(logged.length, 1);
  assert.match(logged[0]!, /^list \/: EMFILE: /);
});

test("unlimited retries stop on request", async () => {
  const disk = new SimDisk();
  const clock = new HandClock();
  const retrying = new RetryingDisk(disk, clock, silentLogger, Number.POSITIVE_INFINITY);
  disk.inject({ call: "list", code: "ENOMEM", times: Number.POSITIVE_INFINITY });
  const list = retrying.list("/");
  clock.after(20 * limits.diskRetryMsMax, () => retrying.limitRetries());
  assert.ok((await waited(clock, list)) >= 20 * limits.diskRetryMsMax);
  await assert.rejects(list, coded("ENOMEM"));
});

test("a call that took effect but was reported as interrupted succeeds", async () => {
  const disk = new SimDisk();
  const retrying = new RetryingDisk(disk, systemClock, silentLogger);
  const interrupt = (call: "open" | "rename" | "remove"): void =>
    disk.inject({ call, code: "EINTR", isDone: true });
  interrupt("open");
  const file = await retrying.open("/new", { mode: "create" });
  await written(file, Buffer.from("text"), 0);
  interrupt("rename");
  await retrying.rename("/new", "/old");
  assert.equal(String(disk.snapshotFiles().get("/old")), "text");
  // A call that had no effect is retried, and an existing file is never mistaken for a newly created one.
  disk.inject({ call: "open", code: "EINTR" });
  await assert.rejects(retrying.open("/old", { mode: "create" }), coded("EEXIST"));
  interrupt("remove");
  await retrying.remove("/old");
  assert.deepEqual(await retrying.list("/"), []);
  await assert.rejects(retrying.remove("/old"), coded("ENOENT"));
  await assert.rejects(retrying.rename("/old", "/new"), coded("ENOENT"));
});

test("a partial write is completed, but a failed sync or a broken disk is not retried", async () => {
  const disk = new SimDisk();
  const retrying = new RetryingDisk(disk, systemClock, silentLogger);
  const file = await retrying.open("/file", { mode: "create", isSynchronous: true });
  disk.inject({ call: "write", code: "EINTR", times: 2, afterBytes: 3 });
  await written(file, [Buffer.from("one "), Buffer.from("two")], 0);
  await retrying.syncDirectory("/");
  assert.equal(String(disk.crash("all-lost").snapshotFiles().get("/file")), "one two");
  const next = new SimDisk();
  const other = await new RetryingDisk(next, systemClock, silentLogger).open("/file", { mode: "create" });
  for (const [call, code] of [
    ["write", "EIO"],
    ["sync", "EINTR"],
  ] as const) {
    next.inject({ call, code });
    const before = next.calls;
    await assert.rejects(call === "sync" ? synced(other) : written(other, Buffer.from("x"), 0), coded(code));
    assert.equal(next.calls, before + 1);
  }
});
