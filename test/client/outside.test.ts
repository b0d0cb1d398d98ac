import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import tls from "node:tls";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { KvClient } from "../../src/client/api/client.ts";
import type { OperationMessage } from "../../src/client/operations/telemetry.ts";
import { importsOf } from "../layers.ts";
import { certificate, privateKey } from "../support/certificate.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

/** The client in its environment: the package, the process, threads, TLS and listeners. */
let node: LiveServer;
const entryPoint = join(import.meta.dirname, "../../src/client/index.js");

before(async () => {
  node = await LiveServer.start();
});

after(() => node[Symbol.asyncDispose]());

function address(): string {
  return `127.0.0.1:${node.port}`;
}

test("the entry point imports only base, protocol and platform, and no package", () => {
  const root = join(import.meta.dirname, "../..");
  const seen = new Set<string>();
  const outside = new Set<string>();
  const walk = (file: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    for (const target of importsOf(readFileSync(file, "utf8"))) {
      if (target.startsWith(".")) walk(join(dirname(file), target));
      else outside.add(target);
    }
  };
  walk(entryPoint);
  const rooms = new Set([...seen].map((file) => file.slice(root.length).split("/")[2]));
  assert.deepEqual([...rooms].sort(), ["base", "client", "platform", "protocol"]);
  assert.deepEqual(
    [...outside].filter((target) => !target.startsWith("node:")),
    [],
  );
});

/** Runs a separate program that imports the package's entry point, and returns its output. */
async function run(program: string): Promise<string> {
  const source = `import { KvClient } from ${JSON.stringify(entryPoint)};\n${program}`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", source], {
    timeout: 60_000,
  });
  return stdout;
}

test("a program exits once it closes its client, and waits for pending operations if its nodes are down", async () => {
  const closes = `const client = new KvClient("${address()}");
    await client.set("a", 1); console.log(await client.get("a")); await client.close(); console.log("closed");`;
  assert.equal(await run(closes), "1\nclosed\n");
  // Port 1 refuses connections, so no socket keeps the process alive.
  const waits = `const client = new KvClient({ addresses: ["127.0.0.1:1"], timeout: 700 });
    try { await client.get("a"); } catch (error) { console.log(error.code, error.applied); } await client.close();`;
  assert.equal(await run(waits), "TIMEOUT no\n");
});

test("a client works in a worker thread", async () => {
  const source = `const { parentPort } = require("node:worker_threads");
    import(${JSON.stringify(entryPoint)}).then(async ({ KvClient }) => {
      const client = new KvClient("${address()}");
      await client.set("thread", "yes");
      parentPort.postMessage(await client.get("thread"));
      await client.close();
    });`;
  const worker = new Worker(source, { eval: true });
  const exited = once(worker, "exit");
  assert.deepEqual(await once(worker, "message"), ["yes"]);
  assert.deepEqual(await exited, [0]);
});

test("bytes round-trip alongside text, alone and in a transaction", async () => {
  await using client = new KvClient(address());
  const bytes = Buffer.from([0, 255, 13, 10, 128]);
  await client.set("bytes", bytes);
  const asBytes = { as: "bytes" } as const;
  assert.deepEqual(await client.get("bytes", asBytes), bytes);
  assert.deepEqual(await client.getMany(["bytes", "none"], asBytes), [bytes, null]);
  const seen = await client.getWithRevision("bytes", asBytes);
  const results = client.transaction().set("text", "ä").ttl("text").get("text").get("bytes", asBytes);
  assert.deepEqual(
    await results.getWithRevision("text").getWithRevision("bytes", asBytes).get("none", asBytes).commit(),
    [true, Number.POSITIVE_INFINITY, "ä", bytes, { value: "ä", revision: seen!.revision + 1 }, seen, null],
  );
});

test("TLS: a certificate that is trusted lets operations through, any other one does not", async () => {
  const sockets = new Set<net.Socket>();
  const server = tls.createServer({ key: privateKey, cert: certificate }, (client) => {
    const plain = net.connect(node.port, "127.0.0.1");
    for (const socket of [client, plain]) sockets.add(socket.on("error", () => {}));
    client.pipe(plain).pipe(client);
  });
  server.on("tlsClientError", () => {});
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const addresses = [`localhost:${(server.address() as net.AddressInfo).port}`];
  // The node advertises its own address, which is not encrypted.
  const options = { addresses, translateAddress: () => addresses[0]! };
  try {
    await using client = new KvClient({ ...options, tls: { ca: certificate } });
    const value = "x".repeat(300_000);
    assert.equal(await client.set("secret", value), true);
    assert.equal(await client.get("secret"), value);
    await using untrusting = new KvClient({ ...options, tls: true, timeout: 1_000 });
    await assert.rejects(untrusting.get("secret"), { code: "TIMEOUT", message: /self-signed certificate/ });
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
});

test("a dedicated connection may wait for a slow command", async () => {
  await using client = new KvClient({ addresses: [address()], silence: 150, heartbeat: 100 });
  const lease = await client.acquire();
  // No other node has any write, so the command waits until its timeout, far longer than the silence timeout
  // of other connections.
  assert.equal(await lease.call("WAIT", 1, 700), 0);
  lease.release();
});

test("operations are published on a diagnostics channel with their outcomes", async () => {
  const messages: OperationMessage[] = [];
  const listen = (message: unknown): void => void messages.push(message as OperationMessage);
  subscribe("kvorum:client:operation", listen);
  try {
    await using client = new KvClient(address());
    await client.set("text", "x");
    await assert.rejects(client.increment("text"), { code: "ERR" });
  } finally {
    unsubscribe("kvorum:client:operation", listen);
  }
  const [set, increment] = messages.filter(({ command }) => command !== "SESSION");
  assert.equal(set?.command, "SET");
  assert.equal(set?.address, address());
  assert.equal(set?.attempts, 1);
  assert.ok(set !== undefined && set.durationMs > 0 && set.error === undefined);
  assert.equal(increment?.command, "INCR");
  assert.equal(increment?.error?.code, "ERR");
});

test("OpenTelemetry, if installed, gets data that follows its conventions, and a broken one does no harm", async () => {
  const recorded: [string, object][] = [];
  const created: object[] = [];
  const key = Symbol.for("opentelemetry.js.api.1");
  const world = globalThis as Record<symbol, unknown>;
  const instrument = (name: string, options: object): object => {
    created.push(options);
    return {
      record: (_: number, attributes: object) => recorded.push([name, attributes]),
      add: (_: number, attributes: object) => recorded.push([name, attributes]),
    };
  };
  try {
    world[key] = {
      metrics: { getMeter: () => ({ createHistogram: instrument, createCounter: instrument }) },
    };
    await using client = new KvClient({ addresses: [address()], database: 2 });
    assert.deepEqual(created[0], {
      description: "Duration of database client operations.",
      unit: "s",
      advice: { explicitBucketBoundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] },
    });
    await client.set("a", "x");
    const expected = {
      "db.system.name": "kvorum",
      "db.namespace": "2",
      "db.operation.name": "SET",
      "server.address": "127.0.0.1",
      "server.port": node.port,
    };
    assert.deepEqual(recorded.at(-1), ["db.client.operation.duration", expected]);
    const answered = { "error.type": "ERR", "db.response.status_code": "ERR" };
    await assert.rejects(client.increment("a"));
    assert.deepEqual(recorded.at(-1)![1], { ...expected, "db.operation.name": "INCR", ...answered });
    await assert.rejects(client.transaction().increment("a").get("a").commit());
    assert.deepEqual(recorded.at(-1)![1], { ...expected, "db.operation.name": "MULTI", ...answered });
    await client.transaction().get("a").get("b").commit();
    assert.deepEqual(recorded.at(-1)![1], { ...expected, "db.operation.name": "MULTI GET" });
    await client.transaction().get("a").commit();
    assert.deepEqual(recorded.at(-1)![1], { ...expected, "db.operation.name": "GET" });
    await assert.rejects(client.get("a", { signal: AbortSignal.abort() }), { code: "ABORTED" });
    const { "error.type": type, ...others } = recorded.at(-1)![1] as Record<string, unknown>;
    assert.equal(type, "ABORTED");
    assert.ok(!("db.response.status_code" in others), "no server answered");
    world[key] = { metrics: { getMeter: () => assert.fail("broken") } };
    await using other = new KvClient(address());
    await other.get("a");
  } finally {
    delete world[key];
  }
});

test("event callbacks can be removed, and their errors do not propagate", async () => {
  const warnings: string[] = [];
  const warned = (warning: Error): void => void warnings.push(warning.message);
  process.on("warning", warned);
  const events: string[] = [];
  const client = new KvClient(address());
  client.on("connect", (event) => events.push(`connect ${event.address}`));
  client.on("connect", () => assert.fail("a listener that throws"));
  client.on("connect", () => Promise.reject(new Error("a listener that rejects")));
  client.on("topology", ({ leader }) => events.push(`topology ${leader}`));
  const end = client.on("disconnect", () => events.push("disconnect"));
  await client.connect();
  end();
  await client.close();
  assert.deepEqual(new Set(events), new Set([`connect ${address()}`, `topology ${address()}`]));
  await until(() => warnings.length >= 2, 0);
  process.off("warning", warned);
  const text = warnings.join("\n");
  assert.match(text, /a listener of "connect" threw: .*a listener that throws/);
  assert.match(text, /a listener of "connect" threw: .*a listener that rejects/);
});
