import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { engineVersionMax } from "../../version.ts";

test("XACKDEL and XDELEX respect other groups, and report a deletion only if an entry is deleted", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(engineVersionMax);
  const events: string[] = [];
  client.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
  const told = (command: string): string =>
    [client.run(...command.split(" ")), ...events.splice(0)].join(" ");
  for (const id of [1, 2]) told(`XADD s ${id} f v`);
  for (const group of ["g", "h"]) {
    told(`XGROUP CREATE s ${group} 0`);
    told(`XREADGROUP GROUP ${group} ann STREAMS s >`);
  }
  assert.equal(told("XACKDEL s g ACKED IDS 2 1 9"), "[2, -1] xack");
  assert.equal(told("XACKDEL s h ACKED IDS 1 1"), "[1] xack xdel");
  assert.equal(told("XDELEX s ACKED IDS 1 2"), "[2]");
  assert.equal(told("XDELEX s IDS 1 2"), "[1] xdel");
  assert.equal(told("XDELEX s DELREF IDS 1 2"), "[-1] xack");
  assert.equal(told("XACK s g 2"), "0");
});
