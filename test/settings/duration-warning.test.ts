import assert from "node:assert/strict";
import { test } from "node:test";
import { configure } from "../support/settings.ts";

test("1M is one minute, with a warning, from every source", async () => {
  for (const sources of [
    { flags: { "log-retention": "1M" } },
    { environment: { KVORUM_BACKUP_INTERVAL: "1M" } },
    { files: { main: "timeout: 1 M" } },
    { foreign: "--auto-compaction-retention 1M" },
  ]) {
    const { changed, warnings } = await configure(sources);
    assert.ok(Object.values(changed).includes(60));
    assert.match(warnings, /^[\w-]+ \(.+\): the M in 1 ?M means minutes, not months; .*30d for a month$/);
  }
});

test("unambiguous durations, sizes and passwords get no warning", async () => {
  for (const timeout of ["1m", "1MIN", "1 Minute", "1000MS", "1H"]) {
    const { errors, warnings } = await configure({
      flags: { timeout, maxmemory: "500M", requirepass: "1M" },
    });
    assert.deepEqual([errors, warnings], ["", ""]);
  }
});
