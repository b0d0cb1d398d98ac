import assert from "node:assert/strict";
import { createHook } from "node:async_hooks";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { startCluster, startNode } from "../../src/node/index.ts";

/**
 * Checks that nodes and clusters release everything, also the timers and handles that would not keep the process
 * alive. The argument is a directory with a certificate and its key.
 */
const folder = process.argv[2]!;
const ports = { etcdListen: 0, httpListen: 0, sentinelListen: 0 };

/** The timers and handles that exist, with the stack trace of their creation. */
const live = new Map<number, string>();
createHook({
  init(id, type) {
    if (!/^(?:Timeout|TCPWRAP|TCPSERVERWRAP|PIPEWRAP|PIPESERVERWRAP|WORKER|SIGNALWRAP)$/.test(type)) return;
    const stack = new Error(type).stack!;
    // Node.js caches the Date header for a second, for all HTTP servers of the process.
    if (!stack.includes("utcDate")) live.set(id, stack);
  },
  destroy: (id) => void live.delete(id),
}).enable();

const clients: Socket[] = [];

/** Opens a connection that sends `text` and then never closes its side. */
async function openClient(port: number | string, text: string): Promise<void> {
  const before = new Set(live.keys());
  const socket = connect({ host: "127.0.0.1", port: Number(port), allowHalfOpen: true });
  for (const id of live.keys()) if (!before.has(id)) live.delete(id);
  clients.push(socket.on("error", () => {}).resume());
  await once(socket, "connect");
  socket.write(text);
}

async function check(name: string, scenario: () => Promise<void>): Promise<void> {
  const listeners = process.eventNames().map((event) => [event, process.listeners(event as "exit")]);
  await scenario();
  // The `destroy` hook is called in the next iteration.
  await setImmediate();
  assert.deepEqual([...live.values()], [], name);
  assert.deepEqual(
    process.eventNames().map((event) => [event, process.listeners(event as "exit")]),
    listeners,
  );
  for (const socket of clients.splice(0)) socket.destroy();
}

for (const memory of [true, false]) {
  await check(`a node with connected clients, memory: ${memory}`, async () => {
    await using node = await startNode({ memory, ...ports });
    for (const text of ["", "BLPOP list 100\r\n", "SUBSCRIBE news\r\n", "SET key value EX 100\r\n", "GET k"])
      await openClient(node.port, text);
    await openClient(node.sentinel.port, "SUBSCRIBE +switch-master\r\n");
    for (const url of [node.etcdUrl, node.dashboardUrl])
      await openClient(new URL(url).port, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await openClient(node.port, "PING\r\n");
    await once(clients.at(-1)!, "data");
  });
}

await check("a node with TLS, a Unix domain socket and a data directory", async () => {
  const tls = { tlsCertFile: join(folder, "certificate.pem"), tlsKeyFile: join(folder, "key.pem") };
  await using node = await startNode({
    ...tls,
    data: join(folder, "data"),
    unixsocket: join(folder, "socket"),
  });
  for (const text of ["", "\x16", "PING\r\n"]) await openClient(node.port, text);
  await once(clients.at(-1)!, "data");
});

await check("starts that fail", async () => {
  await using node = await startNode();
  await assert.rejects(startNode({ etcdListen: 0, httpListen: node.port }), /is in use/);
  await assert.rejects(startCluster({ nodes: 1, etcdListen: node.port }), /is in use/);
  await assert.rejects(startCluster({ writeQuorum: 4 }), /write-quorum/);
});

await check("a cluster with a killed member, a partition and a pending write", async () => {
  await using cluster = await startCluster(ports);
  await cluster.kill("n1");
  const leader = await cluster.leader();
  cluster.partition(leader);
  await openClient(leader.port, "SET key value\r\n");
  await cluster.restart("n1");
});
