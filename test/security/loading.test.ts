import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { systemNet } from "../../src/platform/net/net-system.ts";
import { Condition } from "../../src/replica/condition.ts";
import { loading } from "../../src/replica/errors.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { makeServer } from "../support/server/make-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

for (const [rule, expected] of [
  ["off", /^-NOAUTH/],
  ["on", /^subscribe,news/],
] as const)
  test(`a starting node authorizes Pub/Sub only when it has loaded that the default user is ${rule}`, async (t) => {
    const run = await DurableRun.start(new SimDisk());
    const { replica } = run.durable;
    await run.client().call("SET", "key", "value");
    const unavailability = t.mock.getter(Condition.prototype, "unavailability", () => loading);
    const server = makeServer({ replica, clock: run.clock, net: systemNet }, { writeTimeoutMs: 100 });
    t.after(() => server.close().then(() => run.die()));
    await server.listen("127.0.0.1", 0);
    using subscriber = await RawClient.connect(server.port);
    using other = await RawClient.connect(server.port);
    const subscribed = subscriber.call("SUBSCRIBE", "news");
    for (const line of [
      "PUBLISH news text",
      "MONITOR",
      "CONFIG GET dir",
      "CLIENT LIST",
      "SHUTDOWN",
      "GET key",
    ])
      assert.match(String(await other.call(...line.split(" "))), /^-LOADING/, line);
    const info = String(await other.call("INFO"));
    assert.deepEqual([info.includes("loading:1"), info.includes("keys=")], [true, false]);
    await run.client().call("KVORUM", "USER", "default", rule);
    unavailability.mock.restore();
    assert.match(String(await subscribed), expected);
  });
