import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../test/support/engine/harness.ts";
import type { Span } from "../storage/trees/item.ts";
import { IndexMemory } from "./index-memory.ts";
import { NamedRecords } from "./named-records.ts";
import { TextSpan } from "./text-span.ts";

const nameOf = (n: number): Span => new TextSpan().write(`name${n}`);

test("records keep their IDs and payloads when they are moved out of sparse pages, and IDs are reused", () => {
  const { engine } = newestClient();
  engine.context.isTight = true;
  const shared = new IndexMemory(engine);
  const records = new NamedRecords({ shared, hashKey: [1, 2] });
  const payloadWords = 2_000;
  const ids = Array.from({ length: 400 }, (_, n) => {
    const id = records.add(nameOf(n), records.hash(nameOf(n)), payloadWords);
    records.wordsOf(id)[records.payloadOf(id) + payloadWords - 1] = n;
    return id;
  });
  for (const [n, id] of ids.entries()) if (n % 4 !== 0) records.remove(id);
  const before = shared.records.residentBytes;
  while (shared.compact());
  assert.ok(shared.records.residentBytes < before - 2 ** 20);
  for (const [n, id] of ids.entries()) {
    assert.equal(records.find(nameOf(n)), n % 4 === 0 ? id : 0);
    if (n % 4 === 0) assert.equal(records.wordsOf(id)[records.payloadOf(id) + payloadWords - 1], n);
  }
  for (let n = 1_000; n < 1_300; n++) records.add(nameOf(n), records.hash(nameOf(n)), 1);
  assert.equal(records.idLimit, 401);
});

test("owners with the same hashes and IDs do not find or remove each other's records", () => {
  const shared = new IndexMemory(newestClient().engine);
  // The keys cancel the numbers of the owners, so a name has the same hash in both.
  const [a, b] = [0, 1].map((number) => new NamedRecords({ shared, hashKey: [1, number] }));
  const add = (records: NamedRecords, n: number): number =>
    records.add(nameOf(n), records.hash(nameOf(n)), 1);
  for (let n = 0; n < 100; n++) assert.equal(add(a!, n), add(b!, n < 50 ? n : n + 1_000));
  for (let n = 0; n < 100; n += 2) a!.unlink(n + 1);
  for (let n = 0; n < 100; n++) {
    assert.equal(a!.find(nameOf(n)), n % 2 === 0 ? 0 : n + 1);
    assert.equal(b!.find(nameOf(n)), n < 50 ? n + 1 : 0);
  }
  a!.drop();
  while (shared.compact());
  assert.equal(shared.names.size, 100);
  for (let n = 0; n < 50; n++) assert.equal(b!.find(nameOf(n)), n + 1);
});
