import assert from "node:assert/strict";
import { test } from "node:test";
import { newestClient } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import { Span } from "../../storage/trees/item.ts";
import { tables } from "../tables/tables.ts";
import { ExpiringRows } from "./expiring-rows.ts";

const period = limits.returnRecordMs;

function start(now: number) {
  const { engine } = newestClient();
  const { context } = engine;
  context.now = now;
  const rows = new ExpiringRows(engine.tables, tables.returnTickets, context);
  const neighbor = new ExpiringRows(engine.tables, tables.returnedElements, context);
  const spanOf = (text: string) => new Span().set(Buffer.from(text), 0, text.length);
  neighbor.set([1], spanOf("neighbor"));
  return {
    context,
    rows,
    set: (key: number, text: string) => rows.set([key], spanOf(text)),
    get: (key: number) => rows.get([key])?.copy().toString(),
    expire(limit: number): string[] {
      const expired: string[] = [];
      rows.expire(limit, (key, value) => expired.push(`${key} ${value}`));
      return expired;
    },
  };
}

for (const first of [0, 5 * period]) {
  test(`a row of the period from ${first} ms is found until the next one ends, and expires in batches`, () => {
    const { context, rows, set, get, expire } = start(first);
    for (const key of [3, 1, 2]) set(key, "old");
    context.now = first + period - 1;
    set(1, "replaced");
    assert.deepEqual([rows.count, get(1)], [3, "replaced"]);
    context.now++;
    set(2, "new");
    assert.deepEqual([rows.count, rows.earliest], [4, first + 2 * period]);
    context.now = first + 2 * period - 1;
    assert.deepEqual([expire(9), [1, 2, 3, 4].map(get)], [[], ["replaced", "new", "old", undefined]]);
    context.now++;
    assert.deepEqual([1, 2].map(get), [undefined, "new"]);
    assert.deepEqual([expire(2), expire(9)], [["1 replaced", "2 old"], ["3 old"]]);
    assert.deepEqual([rows.count, rows.earliest], [1, first + 3 * period]);
  });

  test(`deleting a key removes its rows of the period from ${first} ms and of the next one`, () => {
    const { context, rows, set, get } = start(first);
    for (const key of [1, 2]) set(key, "old");
    context.now += period;
    set(1, "new");
    rows.delete([1]);
    assert.deepEqual([rows.count, get(1), get(2)], [1, undefined, "old"]);
    rows.delete([2]);
    assert.deepEqual([rows.count, rows.earliest], [0, Number.POSITIVE_INFINITY]);
  });
}
