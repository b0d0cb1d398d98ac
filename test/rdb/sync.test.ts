import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RdbReader } from "../../src/rdb/read-file.ts";
import { Collector } from "../support/rdb/collector.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** Requests a file as redis-cli does, but does not read it yet. */
function sync(port: number, ...before: readonly string[]): Socket {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  socket.write(
    Buffer.concat([...before, "REPLCONF capa eof", "SYNC"].map((line) => encodeRequest(line.split(" ")))),
  );
  return socket;
}

async function keysFrom(socket: Socket): Promise<string[]> {
  const bytes = Buffer.concat(await socket.toArray());
  const at = bytes.indexOf("$EOF:") + 5;
  assert.deepEqual(bytes.subarray(-40), bytes.subarray(at, at + 40));
  const file = new Collector();
  const reader = new RdbReader(file);
  reader.add(bytes.subarray(at + 42, -40));
  reader.end();
  return file.keys.map(({ key }) => key);
}

test("Redis replication is refused with the name of its replacement", async () => {
  await using node = await LiveServer.start();
  for (const lines of [
    "REPLICAOF NO ONE",
    `SLAVEOF 127.0.0.1 ${node.port}`,
    "PSYNC ? -1",
    "SYNC",
    "REPLCONF capa eof,PSYNC ? -1,SYNC",
  ]) {
    using client = await RawClient.connect(node.port);
    const replies = await client.pipeline(lines.split(",").map((line) => line.split(" ")));
    assert.match(String(replies.at(-1)), /kvorum import --follow/, lines);
    assert.equal(String(replies).includes("kvorum member promote"), lines.endsWith("NO ONE"));
  }
});

test("SYNC needs only its own permission, and denying it keeps sessions and etcd's root role", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("SET", "k", "v");
  const session = String(await client.call("SESSION", "OPEN", 60_000));
  await client.call("ACL", "SETUSER", "backup", "on", "nopass", "+sync");
  await client.call("ACL", "SETUSER", "default", "-sync");
  assert.deepEqual(await keysFrom(sync(node.port, "AUTH backup x")), ["k"]);
  assert.match(String(await client.call("SYNC")), /^-NOPERM /);
  assert.ok(node.server.access.users.get("default")!.isRoot);
  assert.equal(await client.call("SESSION", "CLOSE", session), 1);
});

test("a client that disconnects or stops reading releases its transfer", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("SET", "k", randomBytes(16_000_000));
  const isStalled = (): boolean =>
    [...node.server.clients.values()].some(({ stream }) => stream.unsentBytes > 0);
  using _ = lowerLimits({ rdbExportsMax: 1 });
  const first = sync(node.port);
  await until(isStalled);
  await client.call("REPLCONF", "rdb-only", 1);
  assert.match(String(await client.call("SYNC")), /^-BUSY /);
  first.destroy();
  await until(() => node.server.clients.size === 1);
  {
    using _idle = lowerLimits({ backupIdleMsMax: 200 });
    const second = sync(node.port);
    await once(second, "readable");
    await until(() => node.server.clients.size === 1);
    await assert.rejects(keysFrom(second));
  }
  assert.deepEqual(await keysFrom(sync(node.port)), ["k"]);
});
