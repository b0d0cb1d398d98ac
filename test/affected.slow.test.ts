import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { affectedGroups, testedParts } from "./affected.ts";
import { slowLists } from "./lists.ts";

const root = join(import.meta.dirname, "../..");
const groups = Object.keys(slowLists).filter((list) => list !== "ci");
const groupsOf = (...files: string[]) => affectedGroups(root, files);

test("every group tests existing parts, and every module is tested by a group", () => {
  assert.deepEqual(Object.keys(testedParts), groups);
  const parts = Object.values(testedParts).flat();
  for (const part of parts) assert.ok(existsSync(join(root, part.replace(/\.$/, ".ts"))), part);
  const modules = readdirSync(join(root, "src")).filter((name) => !parts.includes(`src/${name}/`));
  assert.deepEqual(modules, ["base"]);
});

test("a source file affects the groups of its module, and shared code affects all", () => {
  assert.deepEqual(groupsOf("src/sentinel/any.ts"), ["clients"]);
  assert.deepEqual(groupsOf("src/sentinel/any.ts", "deploy/compose.yaml"), ["clients", "operations"]);
  // The slow tests in src/watches belong to this group.
  assert.ok(groupsOf("src/watches/any.ts").includes("engine"));
  assert.deepEqual(groupsOf("src/base/ring.ts"), groups);
  assert.deepEqual(groupsOf("package-lock.json"), groups);
});

test("a test file affects only its own group", () => {
  assert.deepEqual(groupsOf("test/image/image.slow.test.ts"), ["operations"]);
  assert.deepEqual(groupsOf("src/base/ring.test.ts", "test/security/tls.slow.test.ts"), []);
});

test("a helper, a program or recorded data affects the groups that use it", () => {
  assert.deepEqual(groupsOf("test/image/image.ts"), ["operations"]);
  assert.deepEqual(groupsOf("test/endurance/member-main.ts"), ["endurance"]);
  assert.deepEqual(groupsOf("test/transcripts/engine/version-11/rules.txt"), ["releases"]);
  for (const group of ["cluster", "shards"])
    assert.ok(groupsOf("test/support/managed-process.ts").includes(group));
});

test("a page affects the groups that execute its examples", () => {
  assert.deepEqual(groupsOf("docs/operations/standby.md"), ["cluster"]);
  assert.deepEqual(
    groupsOf("CHANGELOG.md", "src/raft/README.md", "test/README.md", "docs/internals/testing.md"),
    [],
  );
});
