import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { engineVersionMax } from "../../version.ts";

test("KVORUM SETTINGS orders direct changes by the log, and deferred ones by time", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(engineVersionMax);
  const { settings } = client.engine;
  assert.equal(client.run("KVORUM", "SETTINGS", "ALWAYS", 100, "a", "1"), "OK");
  client.run("KVORUM", "SETTINGS", "ALWAYS", 50, "a", "2", "b", "");
  assert.deepEqual(settings.get("a"), { value: "2", changedAtMs: 101 });
  assert.deepEqual(settings.get("b"), { value: "", changedAtMs: 101 });
  client.run("KVORUM", "SETTINGS", "IFNEWER", 101, "a", "3", "c", "x y");
  assert.deepEqual([settings.get("a")?.value, settings.get("c")?.value], ["2", "x y"]);
  for (const invalid of [
    ["NEVER", 200, "a", "4"],
    ["ALWAYS", "soon", "a", "4"],
    ["ALWAYS", 200, "a", "4", "b"],
    ["ALWAYS", 200, "a", "4".repeat(257)],
  ])
    assert.match(client.run("KVORUM", "SETTINGS", ...invalid), /syntax error/);
  assert.equal(settings.get("a")?.value, "2");
  assert.equal(client.engine.revision, 0);
});
