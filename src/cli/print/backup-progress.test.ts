import assert from "node:assert/strict";
import { test } from "node:test";
import { type Clock, systemClock } from "../../platform/clock.ts";
import { BackupProgress } from "./backup-progress.ts";

test("progress is logged without a terminal, and erased afterwards on a terminal", async () => {
  const text = "replaying, 25 %, 2 files read";
  for (const isTTY of [false, true]) {
    const written: string[] = [];
    let tick = (): void => {};
    const clock: Clock = {
      ...systemClock,
      every(ms, task) {
        tick = task;
        return systemClock.every(ms, () => {});
      },
    };
    const progress = new BackupProgress({ isTTY, write: (part) => written.push(part) }, clock);
    await progress.during("replaying", async () => {
      progress.count("read");
      progress.count("read");
      progress.update(0.25);
      tick();
    });
    assert.deepEqual(written, isTTY ? [`\r\u001b[2K${text}`, "\r\u001b[2K"] : [`kvorum: ${text}\n`]);
  }
});
