import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { introducedIn } from "../../version.ts";

test("a script of a write-only user may SET from engine version 8 on, and old entries keep their result", () => {
  const results = [introducedIn.applications, introducedIn.containment].map((version) => {
    const client = new EngineClient();
    client.engine.version = version;
    client.run("KVORUM", "USER", "producer", "on", "+@all", "%W~*");
    const run = (call: string) =>
      client.run("KVORUM", "AS", "producer", "EVAL", `return redis.${call}('set', 'k', 'v')`, 0);
    run("pcall");
    return [client.run("EXISTS", "k"), run("acl_check_cmd") === "1"];
  });
  assert.deepEqual(results, [
    ["0", false],
    ["1", true],
  ]);
});
