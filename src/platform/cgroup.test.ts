import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { containerLimit } from "./cgroup.ts";

/** Returns the limit of a process in `groups`, given these files below /sys/fs/cgroup. */
function limitOf(groups: string, files: Record<string, string | number>, reportedBytes = 0): number {
  using root = new TemporaryFolder();
  const write = (path: string, value: string | number): void => {
    mkdirSync(dirname(join(root.path, path)), { recursive: true });
    writeFileSync(join(root.path, path), `${value}\n`);
  };
  write("proc/self/cgroup", groups);
  for (const [path, value] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, value);
  return containerLimit(reportedBytes, root.path);
}

test("with cgroup v2, the lowest limit of the cgroup and its parents applies", () => {
  assert.equal(limitOf("0::/", { "memory.max": 500, "memory.high": "max" }), 500);
  assert.equal(limitOf("0::/", { "memory.max": 500, "memory.high": 400 }), 400);
  assert.equal(limitOf("0::/pod/a", { "pod/memory.max": 300, "pod/a/memory.max": "max" }), 300);
  assert.equal(limitOf("0::/pod/a", { "pod/a/memory.max": "max", "pod/b/memory.max": 1 }), Infinity);
});

test("with cgroup v1, the limit applies and the reservation does not", () => {
  const groups = "5:cpu,cpuacct:/other\n4:memory:/docker/a\n0::/";
  assert.equal(limitOf(groups, { "memory/memory.limit_in_bytes": 500 }), 500);
  assert.equal(limitOf("4:cpu,memory:/a/b", { "memory/a/memory.limit_in_bytes": 300 }), 300);
  const files = { "memory/memory.limit_in_bytes": 500, "memory/memory.soft_limit_in_bytes": 100 };
  assert.equal(limitOf(groups, files, 100), 500);
});

test("without cgroup files, the limit is the one that Node.js reports", () => {
  assert.equal(limitOf("", {}, 700), 700);
  assert.equal(limitOf("", {}), Infinity);
});
