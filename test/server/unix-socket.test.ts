import assert from "node:assert/strict";
import {
  existsSync,
  linkSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { bindUnixSocket } from "../../src/platform/net/unix-socket.ts";
import { runKvorum } from "../support/command-line.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-"));
after(() => rmSync(folder, { recursive: true }));

test("clients of the Unix socket share the data, count as local, and are shown as in Redis", async () => {
  const path = join(folder, "clients.sock");
  await using node = await LiveServer.start({
    unixSocket: path,
    unixSocketMode: 0o660,
    debugCommand: "local",
  });
  assert.equal(statSync(path).mode & 0o777, 0o660);
  using local = await RawClient.connect(path);
  using other = await RawClient.connect(node.port);
  const value = "v".repeat(3_000_000);
  await local.call("set", "k", value);
  assert.equal(await other.call("strlen", "k"), value.length);
  assert.equal(await local.call("get", "k"), value);
  assert.equal(await local.call("debug", "sleep", "0"), "OK");
  const line = String(await local.call("client", "info"));
  assert.ok(line.includes(` addr=${path}:0 laddr=${path}:0 `) && line.includes(" flags=U "), line);
  assert.deepEqual(await local.call("config", "get", "unixsocket*"), [
    "unixsocket",
    path,
    "unixsocketperm",
    "660",
  ]);
  await other.call("monitor");
  await local.call("ping");
  assert.ok(String(await other.reply()).endsWith(` [0 unix:${path}] "ping"`));
});

test("other users cannot connect before the permissions of the socket are set", async (t) => {
  const path = join(folder, "private.sock");
  const umask = process.umask(0);
  const modes: number[] = [];
  const server = createServer().on("listening", () => modes.push(statSync(path).mode & 0o777));
  t.after(() => server.close());
  await bindUnixSocket(server, path, 0o660);
  assert.equal(process.umask(umask), 0);
  assert.deepEqual([...modes, statSync(path).mode & 0o777], [0o700, 0o660]);
});

test("the Unix socket requires the password", async () => {
  const path = join(folder, "password.sock");
  await using _node = await LiveServer.start({ unixSocket: path, requirepass: "secret" });
  using client = await RawClient.connect(path);
  assert.match(String(await client.call("get", "k")), /^-NOAUTH/);
  assert.equal(await client.call("auth", "secret"), "OK");
});

test("the socket file is removed at exit, and a stale one is replaced", async () => {
  const path = join(folder, "stale.sock");
  {
    await using _first = await LiveServer.start({ unixSocket: path });
    linkSync(path, `${path}.kept`);
  }
  assert.equal(existsSync(path), false);
  renameSync(`${path}.kept`, path);
  await using _second = await LiveServer.start({ unixSocket: path });
  using client = await RawClient.connect(path);
  assert.equal(await client.call("ping"), "PONG");
});

test("a path that cannot be used is reported, and whatever is there is left alone", async () => {
  const [used, file] = [join(folder, "used.sock"), join(folder, "file")];
  await using _node = await LiveServer.start({ unixSocket: used });
  writeFileSync(file, "data");
  for (const [unixSocket, reason] of [
    [used, /another process is listening/],
    [file, /is not a socket/],
    [join(folder, "missing", "a.sock"), /directory does not exist/],
    [join(folder, "x".repeat(108)), /path exceeds the limit/],
  ] as const)
    await assert.rejects(LiveServer.start({ unixSocket }), reason);
  assert.equal(readFileSync(file, "utf8"), "data");
  using client = await RawClient.connect(used);
  assert.equal(await client.call("ping"), "PONG");
});

test("KvClient and the command line connect to a socket path, whose case is kept", async () => {
  const path = join(folder, "Mixed-Case.sock");
  await using _node = await LiveServer.start({ unixSocket: path });
  const client = new KvClient(path);
  await client.set("k", "v").finally(() => client.close());
  assert.equal((await runKvorum(["get", "k", "-c", path])).stdout, "v\n");
  assert.match((await runKvorum(["cli", "-c", path, "client", "info"])).stdout, / flags=U /);
  assert.match((await runKvorum(["get", "k", "-c", `${path}.missing`])).stderr, /there is no socket at/);
});
