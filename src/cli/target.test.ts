import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress } from "../base/address.ts";
import { targetOf } from "./target.ts";

test("KVORUM_HOST and KVORUM_PORT fill in what the options leave out", (t) => {
  const { env } = process;
  t.after(() => {
    process.env = env;
  });
  const named = (port: string, options = {}): string => {
    process.env = { KVORUM_HOST: "db", KVORUM_PORT: port };
    return targetOf(options).addresses.map(formatAddress).join();
  };
  assert.equal(named("7000"), "db:7000");
  assert.equal(named("7000", { port: "7001" }), "db:7001");
  assert.equal(named("7000", { connect: "a,b:1" }), "a:7000,b:1");
  assert.equal(named("7000", { connect: "b:1" }), "b:1");
  assert.equal(named("tcp://10.0.0.1:7000"), "db:6379");
  assert.throws(() => named("seven"), /KVORUM_PORT: expected a port/);
});
