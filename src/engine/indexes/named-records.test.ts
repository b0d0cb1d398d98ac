import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import { NamedRecords } from "./named-records.ts";
import { TextSpan } from "./text-span.ts";

test("records keep their IDs and payloads when they are moved out of sparse pages, and IDs are reused", () => {
  const { pages, segments, context } = newestClient().engine;
  context.isTight = true;
  const records = new NamedRecords({ pages, segments, context, hashKey: [1, 2] });
  const nameOf = (n: number) => new TextSpan().write(`name${n}`);
  const payloadWords = 2_000;
  const ids = Array.from({ length: 400 }, (_, n) => {
    const id = records.add(nameOf(n), records.hash(nameOf(n)), payloadWords);
    records.wordsOf(id)[records.payloadOf(id) + payloadWords - 1] = n;
    return id;
  });
  for (const [n, id] of ids.entries()) if (n % 4 !== 0) records.remove(id);
  const before = records.residentBytes;
  while (records.compact());
  assert.ok(records.residentBytes < before - 2 ** 20);
  for (const [n, id] of ids.entries()) {
    assert.equal(records.find(nameOf(n)), n % 4 === 0 ? id : 0);
    if (n % 4 === 0) assert.equal(records.wordsOf(id)[records.payloadOf(id) + payloadWords - 1], n);
  }
  for (let n = 1_000; n < 1_300; n++) records.add(nameOf(n), records.hash(nameOf(n)), 1);
  assert.equal(records.idLimit, 401);
});
