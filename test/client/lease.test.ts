import assert from "node:assert/strict";
import type net from "node:net";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import type { Lease } from "../../src/client/api/lease.ts";
import { BadServer } from "../support/clients/bad-server.ts";
import { status } from "../support/clients/replies.ts";
import { until } from "../support/until.ts";

/**
 * A dedicated connection to a server that has stopped responding. Neither a heartbeat nor a silence timeout
 * ends that wait.
 */
const endings: readonly [
  name: string,
  code: string,
  timeout: number,
  begin: (lease: Lease) => Promise<unknown>,
][] = [
  ["the client's timeout", "TIMEOUT", 60, (lease) => lease.call("SET", "a", 1)],
  ["its own timeout", "TIMEOUT", 0, (lease) => lease.send(["SET", "a", 1], { timeout: 60 })],
  ["its signal", "ABORTED", 0, (lease) => aborted(lease)],
];

function aborted(lease: Lease): Promise<unknown> {
  const controller = new AbortController();
  const call = lease.send(["SET", "a", 1], { signal: controller.signal });
  setImmediate(() => controller.abort());
  return call;
}

for (const [name, code, timeout, begin] of endings) {
  test(`a call on a borrowed connection ends by ${name}, and the connection is not reused`, async () => {
    await using server: BadServer = await BadServer.start(([word]) =>
      word === "KVORUM"
        ? status("n1", 1, "n1", { n1: server.address })
        : word === "PING"
          ? "+PONG"
          : undefined,
    );
    const client = new KvClient({ addresses: [server.address], timeout, silence: 60_000 });
    const lease = await client.acquire();
    const { connections } = server;
    await assert.rejects(begin(lease), { name: "KvClientError", code, applied: "maybe" });
    lease.release();
    (await client.acquire()).release();
    assert.equal(server.connections, connections + 1);
    const late = AbortSignal.abort();
    await assert.rejects((await client.acquire()).send(["PING"], { signal: late }), {
      code: "ABORTED",
      applied: "no",
    });
    client.destroy();
  });
}

test("a WATCH that a split has rejected is repeated after UNWATCH", async () => {
  const replies = ["-TRYAGAIN a split is moving the slot"];
  await using server: BadServer = await BadServer.start(([word]) =>
    word === "KVORUM"
      ? status("n1", 1, "n1", { n1: server.address })
      : (word === "WATCH" && replies.shift()) || "+OK",
  );
  await using client = new KvClient(server.address);
  using lease = await client.acquire();
  assert.equal(await lease.call("WATCH", "a"), "OK");
  const names = server.commands.map(([name]) => name).filter((name) => name!.endsWith("WATCH"));
  assert.deepEqual(names, ["WATCH", "UNWATCH", "WATCH"]);
});

test("a borrowed connection is reused only if its state was not changed", async () => {
  await using server: BadServer = await BadServer.start(([word]) =>
    word === "KVORUM" ? status("n1", 1, "n1", { n1: server.address }) : "+OK",
  );
  await using client = new KvClient(server.address);
  await client.connect();
  const opened: number[] = [];
  for (const words of [
    ["GET", "a"],
    ["SELECT", 1],
    ["GET", "a"],
  ]) {
    using lease = await client.acquire();
    await lease.call(...words);
    opened.push(server.connections);
  }
  assert.deepEqual(
    opened.map((count) => count - opened[0]!),
    [0, 0, 1],
  );
});

test("only the borrower sends on a borrowed connection, and a pooled one is health-checked", async () => {
  const pings = new Map<net.Socket, number>();
  let lent: net.Socket | undefined;
  await using server: BadServer = await BadServer.start(([word, version], socket) => {
    if (word === "KVORUM") return status("n1", 1, "n1", { n1: server.address });
    if (word === "HELLO" && version === undefined) pings.set(socket, (pings.get(socket) ?? 0) + 1);
    if (word === "GET") lent = socket;
    return word === "HELLO" ? undefined : "+OK";
  });
  await using client = new KvClient({ addresses: [server.address], heartbeat: 1 });
  const lease = await client.acquire();
  await lease.call("GET", "a");
  // The shared connection has meanwhile been health-checked as often as this one would have been.
  await until(() => [...pings.values()].some((count) => count >= 3), 0);
  assert.equal(pings.get(lent!), undefined);
  lease.release();
  await until(() => pings.has(lent!), 0);
});

test("a connection is borrowed from the named node, even if it is not the leader", async () => {
  await using other: BadServer = await BadServer.start(([word]) => (word === "GET" ? "other" : "+PONG"));
  await using leader: BadServer = await BadServer.start(([word]) =>
    word === "KVORUM" ? status("n1", 1, "n1", { n1: leader.address }) : "leader",
  );
  await using client = new KvClient(leader.address);
  await client.connect();
  using led = await client.acquire();
  assert.equal(await led.call("GET", "a"), "leader");
  using named = await client.acquire({ node: other.address });
  assert.deepEqual([named.address, await named.call("GET", "a")], [other.address, "other"]);
  assert.deepEqual(await named.send(["GET", "a"], { as: "bytes" }), Buffer.from("other"));
  await assert.rejects(client.acquire({ node: "no:such:place" }), {
    code: "ERR",
    message: /^node: expected HOST:PORT/,
  });
  await assert.rejects(client.acquire({ timeout: -1 }), { code: "ERR", message: /^timeout: / });
});

test("a caller that stops waiting for a connection gets an error, and the late connection is pooled", async () => {
  let greet!: () => void;
  const greeted = new Promise<void>((resolve) => {
    greet = resolve;
  });
  await using server: BadServer = await BadServer.start(([word]) => {
    if (word === "HELLO") return greeted.then(() => new Map());
    return word === "GET" ? "value" : "+PONG";
  });
  const { address: node } = server;
  const client = new KvClient({ addresses: [node], connectTimeout: 60_000, pool: { maxOpen: 1 } });
  await assert.rejects(client.acquire({ node, timeout: 20 }), {
    ...{ code: "TIMEOUT", applied: "no" },
    message: /^timed out after 20 ms waiting for a connection/,
  });
  const controller = new AbortController();
  const waiting = client.acquire({ node, signal: controller.signal });
  controller.abort(new Error("enough"));
  await assert.rejects(waiting, { code: "ABORTED", applied: "no", cause: new Error("enough") });
  await assert.rejects(client.acquire({ node, signal: controller.signal }), { code: "ABORTED" });
  // There must be only one, because every earlier borrower returned it.
  const lent = client.acquire({ node, timeout: 30_000 });
  greet();
  const lease = await lent;
  assert.equal(await lease.call("GET", "a"), "value");
  assert.ok(lease.isOpen);
  lease.release();
  assert.ok(!lease.isOpen);
  client.destroy();
});

test("one signal aborts many calls without a warning", async () => {
  const warnings: Error[] = [];
  const warned = (warning: Error): void => void warnings.push(warning);
  process.on("warning", warned);
  await using server = await BadServer.start(([word]) => {
    if (word === "GET") return new Promise(() => {});
    return word === "HELLO" ? new Map() : "+PONG";
  });
  const client = new KvClient({ addresses: [server.address], pool: { maxOpen: 1 }, silence: 60_000 });
  const controller = new AbortController();
  const { signal } = controller;
  const lease = await client.acquire({ node: server.address });
  const calls = Array.from({ length: 12 }, () => lease.send(["GET", "a"], { signal }));
  const waiting = Array.from({ length: 12 }, () => client.acquire({ node: server.address, signal }));
  const ended = Promise.allSettled([...calls, ...waiting]);
  controller.abort();
  for (const result of await ended)
    assert.equal(result.status === "rejected" && result.reason.code, "ABORTED");
  await new Promise(setImmediate);
  process.off("warning", warned);
  assert.deepEqual(warnings, []);
  client.destroy();
});

test("neither close nor destroy waits for an unresponsive server", async () => {
  await using server = await BadServer.start(([word]) =>
    word === "HELLO" ? new Promise(() => {}) : undefined,
  );
  for (const end of ["close", "destroy"] as const) {
    const client = new KvClient({ addresses: [server.address], connectTimeout: 600_000 });
    const waiting = assert.rejects(client.acquire({ node: server.address, timeout: 2 ** 40 }), {
      code: "CLOSED",
    });
    await until(() => server.connections > 0, 0);
    await client[end]();
    await waiting;
  }
});

test("a lazily connecting client contacts no server until its first call, then behaves normally", async () => {
  await using other: BadServer = await BadServer.start(() => "+OK");
  await using server: BadServer = await BadServer.start(([word]) =>
    word === "KVORUM" ? status("n1", 1, "n1", { n1: server.address }) : word === "GET" ? "value" : "+OK",
  );
  const addresses = [server.address, other.address];
  await using client = new KvClient({ addresses, lazyConnect: true });
  using lease = await client.acquire({ node: server.address });
  assert.equal(await lease.call("GET", "a"), "value");
  assert.deepEqual([server.connections, other.connections], [1, 0]);
  assert.equal(client.leader, undefined);
  await client.get("a");
  await until(() => client.leader === server.address, 0);
});

test("a node that was recently unreachable reports the reason", async () => {
  const { address: node } = await (async () => {
    await using gone = await BadServer.start(() => "+OK");
    return gone;
  })();
  await using client = new KvClient({ addresses: [node], lazyConnect: true });
  const nothing = `nothing listens on ${node}`;
  await assert.rejects(client.acquire({ node }), { code: "UNREACHABLE", message: nothing });
  const later = `${node} was unreachable at the last attempt: ${nothing}`;
  await assert.rejects(client.acquire({ node }), { code: "UNREACHABLE", message: later });
});
