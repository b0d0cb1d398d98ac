import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/api/client.ts";
import { BadServer } from "../support/clients/bad-server.ts";
import { until } from "../support/until.ts";

/** Starts a server that holds each command with the argument "slow", and all later replies on its connection. */
async function holdingServer(): Promise<{ server: BadServer; release: () => void }> {
  const { promise, resolve } = Promise.withResolvers<string>();
  const server = await BadServer.start((words) => {
    if (words[0] === "HELLO") return undefined;
    if (words[0] === "KVORUM") return "-ERR unknown command 'KVORUM'";
    return words.includes("slow") ? promise : "+quick";
  });
  return { server, release: () => resolve("+late") };
}

for (const options of [{}, { consistency: "linearizable" }] as const)
  test(`a waiting query delays no other operation (${options.consistency ?? "default"})`, async () => {
    const { server, release } = await holdingServer();
    await using _server = server;
    await using client = new KvClient({ addresses: server.address, silence: 60_000, ...options });
    assert.equal(await client.get("key"), "quick");
    const waiting = [client.call("FT.SEARCH", "a", "slow"), client.call("ft.info", "slow")];
    await until(() => server.commands.filter((words) => words.includes("slow")).length === 2);
    assert.equal(await client.call("FT.SEARCH", "a", "word"), "quick");

    const connections = server.connections;
    for (let i = 0; i < 200; i++) waiting.push(client.call("FT.SEARCH", "a", "slow"));
    assert.equal(await client.get("key"), "quick");
    const others = Array.from({ length: 50 }, () => client.call("FT.SEARCH", "b", "word"));
    assert.deepEqual(new Set(await Promise.all(others)), new Set(["quick"]));
    assert.ok(server.connections - connections < limits.queryConnectionsMax);

    release();
    assert.deepEqual(new Set(await Promise.all(waiting)), new Set(["late"]));
  });

test("queries share one connection, unless concurrent ones have different indexes", async () => {
  await using server = (await holdingServer()).server;
  await using client = new KvClient(server.address);
  const query = (n: number): Promise<unknown> => client.call("FT.SEARCH", `index${n}`, "word");
  await query(0);
  await client.connect();
  const before = server.connections;
  for (let n = 0; n < 20; n++) await query(n);
  await Promise.all(Array.from({ length: 20 }, () => query(0)));
  assert.equal(server.connections, before);
  await Promise.all(Array.from({ length: 500 }, (_, n) => query(n)));
  assert.equal(server.connections, before + limits.queryConnectionsMax - 1);
});

test("a query that outlasts `silence` is not repeated while its node responds", async () => {
  const { server, release } = await holdingServer();
  await using _server = server;
  await using client = new KvClient({ addresses: server.address, timeout: 60_000 });
  await client.connect();
  const reply = client.call("FT.SEARCH", "a", "slow");
  const queries = (): number => server.commands.filter(([name]) => name === "FT.SEARCH").length;
  await until(() => queries() === 1);
  // The client opens connections to check the node.
  const before = server.connections;
  await until(() => server.connections >= before + 3);
  await client.get("key");
  release();
  assert.equal(await reply, "late");
  assert.equal(queries(), 1);
});

test("the timeout of a query names a build as a possible cause", async () => {
  await using server = (await holdingServer()).server;
  await using client = new KvClient({ addresses: server.address, timeout: 60_000 });
  await client.call("FT.SEARCH", "a", "word");
  await assert.rejects(client.send(["FT.SEARCH", "a", "slow"], { timeout: 50 }), {
    code: "TIMEOUT",
    message: /whether its index is being built/,
  });
});
