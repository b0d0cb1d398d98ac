import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { connect as connectTls } from "node:tls";
import { type EmbeddedNode, startNode } from "../../src/node/index.ts";
import { call, Peer, pages, post, request, untilRefused } from "../rest/calls.ts";
import { certificate, privateKey } from "../support/certificate.ts";
import { Running, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** What the clients of the HTTP ports see while a node stops, and what cannot keep a process alive. */

const restPortOf = ({ rest }: EmbeddedNode): number => Number(new URL(rest.url).port);

const blocked = [["INCR", "begun"], ["BLPOP", "none", "0"], ["WAIT", "5", "0"], ...pages, ["INCR", "ended"]];

test("a stop completes the pipelines of the REST API and the dashboard, and times out their blocking commands", async () => {
  const httpPort = await reservePort();
  await using node = await startNode({ restListen: 0, httpListen: httpPort });
  const rest = post(`${node.rest.url}/pipeline`, blocked);
  await until(async () => (await call(node.rest.url, "GET", "begun")) === "1");
  const dashboard = post(`http://127.0.0.1:${httpPort}/api/commands`, { db: 1, commands: blocked }, "");
  await until(async () => /blocked_clients:2/.test(String(await call(node.rest.url, "INFO"))));
  const stopped = node.stop();
  const results = (await (await rest).json()) as unknown[];
  assert.deepEqual(
    [results.length, results[1], results.at(-1)],
    [blocked.length, { result: null }, { result: 1 }],
  );
  assert.equal((await rest).headers.get("connection"), "close");
  const { replies } = (await (await dashboard).json()) as { replies: unknown[] };
  assert.deepEqual([replies.length, replies.at(-1)], [blocked.length, replies[0]]);
  await stopped;
});

test("a stop ends CLIENT PAUSE before it waits for REST requests", async () => {
  await using node = await startNode({ restListen: 0 });
  await call(node.rest.url, "CLIENT", "PAUSE", 3_600_000, "WRITE");
  const result = call(node.rest.url, "INCR", "n");
  await until(async () => /blocked_clients:1/.test(String(await call(node.rest.url, "INFO"))));
  await node.stop();
  assert.equal(await result, 1);
});

test("a stopping node answers one more request on each connection, and says that it closes", async () => {
  using patience = lowerLimits({ drainIdleMs: 60_000, drainOpeningMs: 60_000, drainRequestMsMax: 60_000 });
  using folder = new TemporaryFolder();
  const etcdPort = await reservePort();
  const options = { restListen: 0, etcdListen: etcdPort, data: folder.path };
  const node = await startNode(options);
  const port = restPortOf(node);
  const put = (key: string): string =>
    request("/v3/kv/put", JSON.stringify({ key: btoa(key), value: "MQ==" }));
  const [keptAlive, gateway, unused, arriving] = await Promise.all(
    [port, etcdPort, port, port].map(Peer.open),
  );
  keptAlive!.socket.write(request("/ping"));
  gateway!.socket.write(put("first"));
  await until(() => keptAlive!.text.includes("PONG") && gateway!.text.includes("revision"));
  keptAlive!.text = gateway!.text = "";
  const transaction = request("/multi-exec", JSON.stringify([["INCR", "n"], ...pages]));
  arriving!.socket.write(transaction.slice(0, -10));
  const stopped = node.stop();
  await untilRefused(port);
  for (const peer of [keptAlive!, unused!]) peer.socket.write(request("/incr/n") + request("/incr/late"));
  gateway!.socket.write(put("last") + put("late"));
  arriving!.socket.write(transaction.slice(-10));
  for (const peer of [keptAlive!, gateway!, unused!, arriving!]) {
    await peer.closed;
    assert.deepEqual(peer.text.match(/HTTP\/1.1 \d+|^connection: \w+/gim), [
      "HTTP/1.1 200",
      "connection: close",
    ]);
  }
  await stopped;
  patience[Symbol.dispose]();
  await using restarted = await startNode({ restListen: 0, data: folder.path });
  assert.deepEqual(await call(restarted.rest.url, "MGET", "n", "last", "late"), ["3", "1", null]);
});

test("a client that only reads after the port has closed gets its whole response", async () => {
  using _ = lowerLimits({ drainReadMsMax: 60_000, drainMsMax: 60_000, stopWorkMsMax: 60_000 });
  await using node = await startNode({ restListen: 0 });
  const value = "x".repeat(1_000_000);
  await call(node.rest.url, "SET", "big", value);
  const response = await post(`${node.rest.url}/pipeline`, Array(30).fill(["GET", "big"]));
  const idle = await Peer.open(restPortOf(node));
  const stopped = node.stop();
  // By then, the node has checked its connections many times.
  await idle.closed;
  const results = (await response.json()) as { result: string }[];
  assert.equal(results.filter(({ result }) => result === value).length, 30);
  await stopped;
});

test("a stop executes the whole pipeline of a client that does not read, and none of an incomplete request", async () => {
  using _ = lowerLimits({ drainReadMsMax: 100, drainRequestMsMax: 100 });
  using folder = new TemporaryFolder();
  const node = await startNode({ restListen: 0, data: folder.path });
  await call(node.rest.url, "SET", "big", "x".repeat(1_000_000));
  const [deaf, slow] = await Promise.all([restPortOf(node), restPortOf(node)].map(Peer.open));
  const gets = Array.from({ length: 60 }, () => [["GET", "big"], ["PING"]]).flat();
  deaf!.socket
    .pause()
    .write(request("/pipeline", JSON.stringify([["INCR", "begun"], ...gets, ...pages, ["INCR", "ended"]])));
  slow!.socket.write(request("/", '["INCR","slow"]').slice(0, -1));
  await until(async () => (await call(node.rest.url, "GET", "begun")) === "1");
  await node.stop();
  await slow!.closed;
  deaf!.socket.destroy();
  assert.equal(slow!.text, "");
  await using restarted = await startNode({ restListen: 0, data: folder.path });
  assert.deepEqual(await call(restarted.rest.url, "MGET", "begun", "ended", "slow"), ["1", "1", null]);
});

test("a stop answers a client in its TLS handshake, and exits despite silent clients and a silent bucket", async () => {
  using folder = new TemporaryFolder();
  const [cert, key] = [join(folder.path, "node.crt"), join(folder.path, "node.key")];
  writeFileSync(cert, certificate);
  writeFileSync(key, privateKey);
  const requests: Socket[] = [];
  const bucket = createServer((socket) => requests.push(socket.on("error", () => {}))).listen(0, "127.0.0.1");
  await once(bucket, "listening");
  const services = ["cluster-client", "etcd", "sentinel", "rest", "http", "metrics", "peer"];
  await using node = startKvorum(
    [
      ...["start", "--data", join(folder.path, "data"), "--listen", "127.0.0.1:0"],
      ...services.flatMap((service) => [`--${service}-listen`, "127.0.0.1:0"]),
      ...["--tls-cert-file", cert, "--tls-key-file", key],
      ...["--backup-dir", "s3://bucket/folder", "--backup-log-interval", "1"],
    ],
    {
      environment: {
        AWS_ENDPOINT_URL: `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`,
        AWS_ACCESS_KEY_ID: "id",
        AWS_SECRET_ACCESS_KEY: "secret",
      },
    },
  );
  try {
    const banner = await node.sees(/Try next/);
    const ports = [...banner.matchAll(/(?:at port |serves on \S+:)(\d+)/g)].map(([, port]) => Number(port));
    assert.equal(new Set(ports).size, services.length + 1, banner);
    const log = await node.sees(/listening on/, "stderr");
    for (const port of ports) assert.match(log, new RegExp(`127.0.0.1:${port} \\(`));
    await until(() => requests.length > 0);
    const silent = await Promise.all([...ports, ...ports].map(Peer.open));
    // The first byte of a TLS handshake.
    for (const { socket } of silent.slice(ports.length)) socket.write("\x16");
    const restPort = Number(/REST API is at port (\d+)/.exec(banner)![1]);
    const socket = connect(restPort, "127.0.0.1");
    await once(socket, "connect");
    const stopped = node.stop();
    await untilRefused(restPort);
    const late = new Peer(connectTls({ socket, ca: certificate, servername: "localhost" }));
    late.socket.write(request("/incr/n"));
    await late.closed;
    assert.match(late.text, /^HTTP\/1.1 200 .*"result":1/s);
    assert.equal(await stopped, 0, node.stderr);
    await Promise.all(silent.map(({ closed }) => closed));
  } finally {
    bucket.close();
    for (const socket of requests) socket.destroy();
  }
});

const mkfifo = requireProgram("mkfifo");

test("a process whose stop hangs in a file operation ends at the deadline", mkfifo, async () => {
  using folder = new TemporaryFolder();
  const fifo = join(folder.path, "fifo");
  execFileSync(mkfifo.path, [fifo]);
  const urlOf = (path: string): string => JSON.stringify(new URL(`../../src/${path}.js`, import.meta.url));
  const script = `
    import { readFile } from "node:fs/promises";
    import { limits } from ${urlOf("base/limits")};
    import { onStopSignals } from ${urlOf("cli/cluster/stop-signals")};
    limits.stopMsMax = 1100;
    onStopSignals(console, () => readFile(${JSON.stringify(fifo)}));
    setInterval(() => console.log("running"), 10);`;
  await using running = new Running(process.execPath, ["--input-type=module", "--eval", script], {});
  await running.sees(/running/);
  assert.equal(await running.stop(), "SIGKILL");
  assert.match(running.stderr, /the shutdown has timed out/);
});
