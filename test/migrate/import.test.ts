import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { certificate, privateKey } from "../support/certificate.ts";
import { runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect, fill, importFrom } from "./source-keys.ts";

test("a running Redis is imported with all types, databases and TTLs", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start();
  const count = await fill(source.port, [0, 15]);
  const url = `redis://127.0.0.1:${source.port}`;
  const copied = await importFrom(url, target.port);
  assert.match(copied.stdout, new RegExp(`^copied ${count} keys in [\\d.]+ s\\n$`), copied.stderr);
  const { code, stdout, stderr } = await importFrom(url, target.port, "--verify");
  assert.deepEqual([code, stdout, stderr], [0, `${count} keys are the same\n`, ""]);
});

test("an import compares only the groups of keys that the cluster has", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start();
  await using from = connect(source.port, 0);
  await using to = connect(target.port, 0);
  await from.mset("a", "1", "b", "2");
  await to.set("other", "1");
  const url = `redis://127.0.0.1:${source.port}`;
  assert.match((await importFrom(url, target.port)).stdout, /^copied 2 keys/);
  assert.doesNotMatch(await to.info("commandstats"), /cmdstat_dump/);
  await to.del("a");
  assert.match((await importFrom(url, target.port)).stdout, /^copied 1 key .*; 1 was there already/);
});

test("a single database is imported over TLS and with a password", redis, async () => {
  using folder = new TemporaryFolder();
  const [cert, key] = [join(folder.path, "certificate.pem"), join(folder.path, "key.pem")];
  writeFileSync(cert, certificate);
  writeFileSync(key, privateKey);
  const tlsPort = await reservePort();
  const tls = ["--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert];
  const options = ["--tls-port", String(tlsPort), ...tls, "--requirepass", "two words"];
  await using source = await startRedis(...options);
  await using target = await LiveServer.start();
  await using client = connect(source.port, 3, "two words");
  await client.set("greeting", "hello");
  await client.select(2);
  await client.set("other", 1);
  const url = `rediss://localhost:${tlsPort}/3`;
  const environment = { KVORUM_SOURCE_PASSWORD: "two words" };
  const words = [
    "import",
    url,
    "-c",
    `127.0.0.1:${target.port}`,
    "--cacert",
    cert,
    "--cert",
    cert,
    "--key",
    key,
  ];
  assert.match((await runKvorum(words.slice(0, 4))).stderr, /self.signed certificate.*--cacert FILE/);
  const { code, stdout, stderr } = await runKvorum(words, { environment });
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /^copied 1 key in/);
  await using ours = connect(target.port, 3);
  assert.deepEqual([await ours.keys("*"), await ours.get("greeting")], [["greeting"], "hello"]);
});

test("an empty source does not empty the cluster", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start();
  await using ours = connect(target.port);
  await ours.set("a", 1);
  const { code, stderr } = await importFrom(`redis://127.0.0.1:${source.port}`, target.port, "--delete");
  assert.deepEqual([code, await ours.dbsize()], [1, 1]);
  assert.match(stderr, /^kvorum: the source has no keys/);
});

test("a server is not copied into itself", async () => {
  await using target = await LiveServer.start();
  const { code, stderr } = await importFrom(`redis://127.0.0.1:${target.port}`, target.port);
  assert.equal(code, 2);
  assert.match(stderr, /belongs to the cluster into which its keys would be copied/);
});
