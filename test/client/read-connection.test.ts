import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { Script } from "../../src/client/api/script.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const getScript = new Script("return redis.call('GET', KEYS[1])", { readOnly: true });

for (const consistency of [undefined, "linearizable", "lease", "quorum", "stale"] as const)
  test(`no read (${consistency ?? "default"}) waits for a pending write of the same client`, async () => {
    await using server = await LiveServer.start();
    using operator = await RawClient.connect(server.port);
    const addresses = [`127.0.0.1:${server.port}`];
    // After `silence`, the client would retry a stuck read on a new connection.
    const options = { addresses, timeout: 20_000, silence: 60_000 };
    await using client = new KvClient({ ...options, ...(consistency && { consistency }) });
    await client.set("key", "old");
    await client.hash("user").set({ name: "Ada" });

    // The pause holds the write, and with it all later replies on its connection, as a slow disk does.
    await operator.call("CLIENT", "PAUSE", 60_000, "WRITE");
    let isWritten = false;
    const write = client.set("key", "new").finally(() => {
      isWritten = true;
    });
    await until(async () => /blocked_clients:1/.test(String(await operator.call("INFO", "clients"))));
    assert.equal(await client.get("key"), "old");
    assert.deepEqual(await client.getMany(["key", "none"]), ["old", null]);
    assert.equal(await client.hash("user").get("name"), "Ada");
    assert.equal(await client.call("STRLEN", "key"), 3);
    assert.equal(await client.eval(getScript, ["key"]), "old");
    assert.equal((await client.range("k").toArray()).length, 1);
    assert.equal(isWritten, false);

    await operator.call("CLIENT", "UNPAUSE");
    await write;
    assert.equal(await client.get("key"), "new");
  });
