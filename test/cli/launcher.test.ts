import assert from "node:assert/strict";
import { constants, readFileSync } from "node:fs";
import { test } from "node:test";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { procfs } from "../support/programs.ts";

test("a node leaves its standard input blocking, because a shell may share it", procfs, async (t) => {
  const node = startKvorum(["start", "--memory", "--listen", "127.0.0.1:0"]);
  t.after(() => node.kill());
  await node.sees(/serves on/);
  const [, flags] = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/${node.pid}/fdinfo/0`, "latin1"))!;
  assert.equal(Number.parseInt(flags!, 8) & constants.O_NONBLOCK, 0);
});

test("an older Node.js is refused before the program loads", async () => {
  const preload = 'data:text/javascript,Object.defineProperty(process.versions,"node",{value:"24.16.0"})';
  const { code, stdout, stderr } = await runKvorum(["--version"], { nodeOptions: ["--import", preload] });
  assert.deepEqual([code, stdout], [1, ""]);
  assert.match(stderr, /^kvorum needs Node.js 26 or later/);
});
