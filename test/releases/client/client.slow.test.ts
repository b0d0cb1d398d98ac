import assert from "node:assert/strict";
import { test } from "node:test";
import { firstRelease, releases, requireRelease } from "../../support/old-release.ts";
import { exceptions } from "./exceptions.ts";
import { runWithCurrentClient, type TestFile, testFilesOf } from "./released-tests.ts";

const needsHistory = requireRelease(firstRelease, "test/client has the current tests");
const edits = exceptions.flatMap((exception) => exception.edits ?? []);
const omitted = exceptions.flatMap((exception) => exception.omitted ?? []);

function edited({ name, code }: TestFile): TestFile {
  const own = edits.filter(([file]) => file === name);
  return {
    name,
    code: own.reduce((text, [, released, replacement]) => text.replaceAll(released, () => replacement), code),
  };
}

test("every exception applies to a released test", needsHistory, () => {
  const files = releases.flatMap(({ commit }) => testFilesOf(commit));
  const exists = (file: string, text = ""): boolean =>
    files.some(({ name, code }) => name === file && code.includes(text));
  assert.deepEqual(
    edits.filter(([file, released]) => omitted.includes(file) || !exists(file, released)),
    [],
  );
  assert.deepEqual(
    omitted.filter((file) => !exists(file)),
    [],
  );
});

for (const { commit } of releases)
  test(`KvClient passes the tests of release ${commit}`, needsHistory, async (t) => {
    const files = testFilesOf(commit)
      .filter(({ name }) => !omitted.includes(name))
      .map(edited);
    const { code, stdout, stderr } = await runWithCurrentClient(commit, files);
    assert.equal(code, 0, stdout.replace(/^\s*✔.*\n/gm, "") + stderr);
    const countOf = (label: string): number => Number(new RegExp(`ℹ ${label} (\\d+)`).exec(stdout)?.[1]);
    assert.ok(countOf("pass") > files.length, stdout);
    assert.equal(countOf("pass"), countOf("tests"), stdout);
    t.diagnostic(`${countOf("pass")} tests in ${files.length} files`);
  });
