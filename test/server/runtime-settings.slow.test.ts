import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type ConnectionOptions, connect } from "node:tls";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Sends PING over a new TLS connection. Resolves with the serial number of the server's certificate. */
async function pingWithTls(port: number, options: ConnectionOptions): Promise<string> {
  const socket = connect({ port, host: "127.0.0.1", ...options });
  try {
    socket.write("*1\r\n$4\r\nPING\r\n");
    const [reply] = await Promise.race([once(socket, "data"), once(socket, "close")]);
    assert.equal(String(reply), "+PONG\r\n");
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}

test("CONFIG SET replaces the certificate and requires client certificates", async () => {
  using folder = new TemporaryFolder();
  const path = (name: string): string => join(folder.path, name);
  const read = (name: string): Buffer => readFileSync(path(name));
  for (const name of ["a", "b"])
    assert.equal((await runKvorum(["cert", path(name), "--user", "default"])).code, 0);
  await using node = await SpawnedNode.start(
    "--tls-cert-file",
    path("a/node.crt"),
    "--tls-key-file",
    path("a/node.key"),
  );
  using admin = await RawClient.connect(node.port);
  const set = async (...pairs: string[]): Promise<string> =>
    String(await admin.call("CONFIG", "SET", ...pairs));
  assert.match(await set("tls-cert-file", path("b/node.crt")), /cannot be used with the key/);
  assert.match(await set("tls-auth-clients", "yes"), /requires tls-ca-cert-file/);
  await pingWithTls(node.port, { ca: read("a/ca.crt") });

  assert.equal(await set("tls-cert-file", path("b/node.crt"), "tls-key-file", path("b/node.key")), "OK");
  const ca = read("b/ca.crt");
  assert.equal(await pingWithTls(node.port, { ca }), new X509Certificate(read("b/node.crt")).serialNumber);
  assert.equal(await set("tls-auth-clients", "yes", "tls-ca-cert-file", path("b/ca.crt")), "OK");
  await assert.rejects(pingWithTls(node.port, { ca }));
  await pingWithTls(node.port, { ca, cert: read("b/client.crt"), key: read("b/client.key") });
});

test("CONFIG SET changes the log level, and CONFIG GET reports startup settings without the cluster secret", async () => {
  await using node = await SpawnedNode.start(
    "--loglevel",
    "error",
    "--cluster-secret",
    "hush",
    "--id",
    "solo",
  );
  using admin = await RawClient.connect(node.port);
  await admin.call("EVAL", "redis.log(redis.LOG_NOTICE, 'before')", "0");
  assert.equal(await admin.call("CONFIG", "SET", "loglevel", "notice"), "OK");
  await admin.call("EVAL", "redis.log(redis.LOG_NOTICE, 'after')", "0");
  assert.doesNotMatch(await node.running.sees(/script: after/, "stderr"), /script: before/);
  assert.deepEqual(await admin.call("CONFIG", "GET", "loglevel", "id"), ["loglevel", "notice", "id", "solo"]);
  assert.doesNotMatch(String(await admin.call("CONFIG", "GET", "*", "cluster-secret")), /hush/);
  assert.match(String(await admin.call("CONFIG", "SET", "id", "other")), /immutable/);
  assert.match(String(await admin.call("CONFIG", "SET", "tls-key-file", "x")), /started without TLS/);
});

test("CONFIG SET appendfsync relaxes syncing only while the node has no other members", async () => {
  await using cluster = await Cluster.start("n1");
  const set = async (mode: string): Promise<string> =>
    String(await cluster.call("n1", "CONFIG", "SET", "appendfsync", mode));
  await cluster.call("n1", "SET", "a", "1");
  assert.equal(await set("everysec"), "OK");
  assert.match(String(await cluster.call("n1", "INFO", "persistence")), /fsync:interval/);
  await cluster.call("n1", "SET", "a", "2");
  cluster.start("n2", "--replica-of", cluster.peersOf("n1"));
  await cluster.logs("n2", /CONFIG SET has relaxed its fsync/);
  await cluster.kill("n2");
  assert.equal(await set("always"), "OK");
  cluster.start("n2", "--replica-of", cluster.peersOf("n1"));
  assert.equal(await cluster.call("n2", "GET", "a"), "2");
  assert.match(await set("everysec"), /only a node without other members/);
  assert.deepEqual(await cluster.call("n1", "CONFIG", "GET", "appendfsync"), ["appendfsync", "always"]);
});
