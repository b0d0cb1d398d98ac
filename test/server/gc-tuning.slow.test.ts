import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Redis } from "ioredis";
import { collectorFlags } from "../../src/platform/gc-tuning.ts";
import { program, Running } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";

const { skip } = requireProgram("taskset");
const mebibytes = 512;

test("a node on one core stores data with few full garbage collections", { skip }, async (t) => {
  const core = /^Cpus_allowed_list:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))![1]!;
  const start = [program, "start", "--memory", "--listen", "127.0.0.1:0"];
  const node = new Running("taskset", ["-c", core, process.execPath, "--trace-gc", ...start], {});
  t.after(() => node.process.kill("SIGKILL"));
  const address = /serves on (\S+) /;
  await node.sees(address);
  const redis = new Redis(address.exec(node.stdout)![1]!, { retryStrategy: null });
  t.after(() => redis.disconnect());

  const value = Buffer.alloc(4096);
  for (let i = 0; i < mebibytes; i++)
    await Promise.all(Array.from({ length: 256 }, (_, j) => redis.set(`${i}:${j}`, value)));
  node.process.kill();
  const { code, stdout, stderr } = await node.ended;

  assert.equal(code, 0, stderr);
  assert.doesNotMatch(stderr, /unrecognized flag/);
  const isTuned = collectorFlags(Number.parseInt(process.versions.node, 10), 1, []).length > 0;
  const collections = stdout.match(/Mark-Compact/g)!.length;
  assert.ok(collections < mebibytes / (isTuned ? 24 : 8), `${collections} collections for ${mebibytes} MiB`);
});
