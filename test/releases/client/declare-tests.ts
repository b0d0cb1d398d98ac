import assert from "node:assert/strict";
import { test } from "node:test";
import { firstRelease, type Release, requireRelease } from "../../support/old-release.ts";
import { type Edit, exceptions } from "./exceptions.ts";
import { runWithCurrentClient, type TestFile, testFilesOf } from "./released-tests.ts";

export const needsHistory: { skip: string | false } = requireRelease(
  firstRelease,
  "test/client has the current tests",
);
export const edits: readonly Edit[] = exceptions.flatMap((exception) => exception.edits ?? []);
export const omitted: readonly string[] = exceptions.flatMap((exception) => exception.omitted ?? []);

/** The releases before this index are tested in a second file, so that the runner can run both in parallel. */
export const splitIndex = 3;

/** Declares one test for each release, which runs its tests of `KvClient`. */
export function declareTests(releases: readonly Release[]): void {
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
}

function edited({ name, code }: TestFile): TestFile {
  const own = edits.filter(([file]) => file === name);
  return {
    name,
    code: own.reduce((text, [, released, replacement]) => text.replaceAll(released, () => replacement), code),
  };
}
