import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { makeServer } from "../../test/support/server/make-server.ts";
import { RawClient } from "../../test/support/server/raw-client.ts";
import { reserveSubnet, subnets } from "../../test/support/subnet.ts";
import { KvorumError } from "../base/errors.ts";
import { Engine } from "../engine/engine.ts";
import { systemClock } from "../platform/clock.ts";
import type { Net } from "../platform/net/net.ts";
import { systemNet } from "../platform/net/net-system.ts";
import { MemoryReplica } from "../replica/memory.ts";
import type { ServerSettings } from "../settings/settings.ts";

const subnet = reserveSubnet();
const failure = (name: string, reason: string): string =>
  `-ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`;
const bindFailure = failure("bind", "Failed to bind to specified addresses.");

async function ping(port: number, host: string): Promise<unknown> {
  using client = await RawClient.connect(port, host);
  return await client.call("PING");
}

test(
  "CONFIG SET moves the port, keeps connections, and keeps the old port on failure",
  subnets,
  async (t) => {
    await using node = await LiveServer.start();
    using client = await RawClient.connect(node.port);
    // Other tests do not use these addresses, so nobody takes a port between its release and its next use.
    const [first, second] = [`${subnet}.1`, `${subnet}.2`];
    const { port } = node;
    assert.equal(await client.call("CONFIG", "SET", "bind", `${first} ${second}`), "OK");
    assert.deepEqual([await ping(port, first), await ping(port, second)], ["PONG", "PONG"]);

    const other = await systemNet.listen({
      host: second,
      port: 0,
      keepAliveMs: 0,
      accept: () => assert.fail(),
    });
    t.after(() => other.close());
    assert.equal(
      await client.call("CONFIG", "SET", "timeout", "700", "port", other.port),
      failure("port", "Unable to listen on this port. Check server logs."),
    );
    assert.deepEqual(await client.call("CONFIG", "GET", "port", "timeout"), [
      "port",
      `${port}`,
      "timeout",
      "0",
    ]);
    assert.equal(await ping(port, second), "PONG");
    await assert.rejects(ping(other.port, first), /ECONNREFUSED/);

    assert.equal(await client.call("CONFIG", "SET", "port", other.port, "bind", first), "OK");
    assert.equal(await ping(other.port, first), "PONG");
    await assert.rejects(ping(port, first), /ECONNREFUSED/);
    assert.match(String(await client.call("INFO", "server")), new RegExp(`^tcp_port:${other.port}\r$`, "m"));
    assert.deepEqual(await client.call("CONFIG", "GET", "bind"), ["bind", first]);
  },
);

/**
 * Starts a server whose `bind` addresses are simulated, so that it never opens one that other machines can reach.
 * Its client connects through a real loopback listener.
 */
async function startSimulated(settings: Partial<ServerSettings>) {
  const hosts = new Set<string>();
  const net: Net = {
    async listen({ host, port }) {
      const overlaps = hosts.size > 0 && (host === "0.0.0.0" || hosts.has("0.0.0.0"));
      const code = overlaps ? "EADDRINUSE" : host === "::1" ? "EADDRNOTAVAIL" : undefined;
      if (code !== undefined) throw new KvorumError("ERR", code, { cause: { code } });
      hosts.add(host);
      return { port, close: async () => void hosts.delete(host) };
    },
  };
  const replica = new MemoryReplica(new Engine([1, 2]), systemClock);
  const server = makeServer({ replica, clock: systemClock, net }, settings);
  await server.listen("127.0.0.1", 6379);
  const accept = server.accept.bind(server);
  const listener = await systemNet.listen({ host: "127.0.0.1", port: 0, keepAliveMs: 0, accept });
  const client = await RawClient.connect(listener.port);
  return {
    server,
    hosts,
    set: (...pairs: string[]) => client.call("CONFIG", "SET", ...pairs),
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]();
      await listener.close();
      await server.close();
    },
  };
}

test("bind accepts a public address only if clients have to authenticate", async () => {
  const refusal = failure(
    "bind",
    "0.0.0.0 can be reached from other machines; set requirepass first, or restart with --insecure",
  );
  await using node = await startSimulated({});
  assert.equal(await node.set("bind", "127.0.0.1 -*"), refusal);
  assert.equal(await node.set("requirepass", "secret", "bind", "*"), refusal);
  assert.equal(await node.set("requirepass", "secret"), "OK");
  assert.equal(await node.set("requirepass", "", "bind", "*"), refusal);
  assert.deepEqual([...node.hosts], ["127.0.0.1"]);
  assert.equal(await node.set("bind", "*"), "OK");

  await using withCertificates = await startSimulated({ tlsAuthClients: "yes", tlsPlain: "no" });
  assert.equal(await withCertificates.set("bind", "*"), "OK");
  await using withPlaintext = await startSimulated({ tlsAuthClients: "yes", tlsPlain: "yes" });
  assert.equal(await withPlaintext.set("bind", "*"), refusal);
});

test("bind cannot leave a port without an address of its own open to other machines", async () => {
  const listen = { host: "10.0.0.1", port: 6379 };
  await using node = await startSimulated({ insecure: true, listen, boundPorts: ["peer-listen"] });
  for (const bind of ["127.0.0.1", "10.0.0.2", "127.0.0.1 ::*"])
    assert.match(String(await node.set("bind", bind)), /peer-listen would stay open/);
  for (const bind of ["10.0.0.1 127.0.0.1", "*"]) assert.equal(await node.set("bind", bind), "OK");
});

test("bind moves between overlapping addresses, and skips only optional ones", async () => {
  await using node = await startSimulated({ insecure: true });
  assert.equal(await node.set("bind", "*"), "OK");
  assert.deepEqual([...node.hosts], ["0.0.0.0"]);
  for (const bind of ["127.0.0.1 ::1", "-::1", "a/b"]) {
    assert.equal(await node.set("bind", bind), bindFailure);
    assert.deepEqual([...node.hosts], ["0.0.0.0"]);
  }
  assert.equal(await node.set("bind", "127.0.0.1 -::1"), "OK");
  assert.deepEqual([...node.hosts], ["127.0.0.1"]);
});

test("bind is rolled back if a later step of its CONFIG SET fails", async (t) => {
  await using node = await startSimulated({ insecure: true });
  t.mock.method(node.server.clusterClients, "rebind", () => Promise.reject(new Error("in use")));
  assert.equal(await node.set("bind", "*"), failure("bind", "in use"));
  assert.deepEqual([...node.hosts], ["127.0.0.1"]);
});

test("two clients that change bind and port at the same time both succeed", subnets, async () => {
  await using node = await LiveServer.start();
  using one = await RawClient.connect(node.port);
  using other = await RawClient.connect(node.port);
  const [first, second] = [`${subnet}.5`, `${subnet}.6`];
  const port = 7_379;
  assert.equal(await one.call("CONFIG", "SET", "bind", first), "OK");
  const replies = [one.call("CONFIG", "SET", "port", port), other.call("CONFIG", "SET", "bind", second)];
  assert.deepEqual(await Promise.all(replies), ["OK", "OK"]);
  assert.equal(await ping(port, second), "PONG");
});
