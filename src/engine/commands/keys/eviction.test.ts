import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";

test("a key chosen for eviction stays if it has since lost its deadline or gained a lease", () => {
  const c = new EngineClient();
  c.run("SET", "kept", "v");
  c.run("SET", "volatile", "v", "EX", 100);
  c.run("LEASE", "SET", /\w+/.exec(c.run("LEASE", "GRANT", 10_000))![0], "lock", "v");
  assert.equal(c.run("KVORUM", "EVICT", "VOLATILE", "kept", "volatile"), "1");
  assert.equal(c.run("EXISTS", "kept", "lock"), "2");
  assert.equal(c.run("KVORUM", "EVICT", "ALLKEYS", "kept", "lock"), "1");
  assert.equal(c.run("EXISTS", "lock"), "1");
});

test("a new key of any type begins with its own counter", () => {
  const c = new EngineClient();
  c.engine.eviction.setPolicy("allkeys-lfu");
  for (let i = 0; i < 300; i++)
    for (const command of ["SET", "HSET", "SETRANGE"]) {
      c.run(command, `${command}:${i}`, ...(command === "SET" ? ["v"] : ["1", "v"]));
      assert.equal(c.run("OBJECT", "FREQ", `${command}:${i}`), "5");
    }
});
