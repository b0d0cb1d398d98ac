import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { engineVersionMax } from "../../version.ts";

test("XACKDEL and XDELEX respect other groups, and report a deletion only if an entry is deleted", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(engineVersionMax);
  const events: string[] = [];
  client.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
  const reported = (command: string): string =>
    [client.run(...command.split(" ")), ...events.splice(0)].join(" ");
  for (const id of [1, 2]) reported(`XADD s ${id} f v`);
  for (const group of ["g", "h"]) {
    reported(`XGROUP CREATE s ${group} 0`);
    reported(`XREADGROUP GROUP ${group} ann STREAMS s >`);
  }
  assert.equal(reported("XACKDEL s g ACKED IDS 2 1 9"), "[2, -1] xack");
  assert.equal(reported("XACKDEL s h ACKED IDS 1 1"), "[1] xack xdel");
  assert.equal(reported("XDELEX s ACKED IDS 1 2"), "[2]");
  assert.equal(reported("XDELEX s IDS 1 2"), "[1] xdel");
  assert.equal(reported("XDELEX s DELREF IDS 1 2"), "[-1] xack");
  assert.equal(reported("XACK s g 2"), "0");
});
