import assert from "node:assert/strict";
import { test } from "node:test";
import { releases } from "../../support/old-release.ts";
import { declareTests, edits, needsHistory, omitted, splitIndex } from "./declare-tests.ts";
import { testFilesOf } from "./released-tests.ts";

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

declareTests(releases.slice(splitIndex));
