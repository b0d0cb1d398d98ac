import assert from "node:assert/strict";
import { constants, readFileSync } from "node:fs";
import { test } from "node:test";
import { startKvorum } from "../support/command-line.ts";
import { procfs } from "../support/programs.ts";

test("a node leaves its standard input blocking, because a shell may share it", procfs, async (t) => {
  const node = startKvorum(["start", "--memory", "--listen", "127.0.0.1:0"]);
  t.after(() => node.kill());
  await node.sees(/serves on/);
  const [, flags] = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/${node.pid}/fdinfo/0`, "latin1"))!;
  assert.equal(Number.parseInt(flags!, 8) & constants.O_NONBLOCK, 0);
});
