import assert from "node:assert/strict";
import { test } from "node:test";
import { batchOfMany, writeLog } from "../durable/write-log.ts";
import { call, Peer, pages, post } from "../rest/calls.ts";
import { password, RestCluster } from "../rest/rest-cluster.ts";
import { startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

/** What the clients of the REST port see while a node starts. */

test("REST requests wait while a member catches up with the data and users, but fail without a leader", async () => {
  await using cluster = await RestCluster.startWith(0, "--snapshot-log-size", "1mb");
  const [url, lagging] = [cluster.urlOf("n1"), cluster.urlOf("n3")];
  await cluster.stopMachine("n3");
  await call(url, "ACL", "SETUSER", "shop", "on", ">secret", "~*", "+@all");
  const token = String(await call(url, "ACL", "RESTTOKEN", "shop", "secret"));
  for (let i = 0; i < 100; i++) await post(`${url}/pipeline`, pages);
  for (const id of ["n1", "n2"]) await call(cluster.urlOf(id), "SAVE");
  const others = ["n1", "n2"].map((id) => cluster.machines.get(id)!);
  for (const other of others) other.pause();
  await cluster.startMachine("n3").sees(/serves on/);
  assert.equal(await call(lagging, "PING"), "PONG");
  assert.match(String(await call(lagging, "GET", "n")), /^CLUSTERDOWN /);
  for (const other of others) other.resume();
  await cluster.machines.get("n3")!.sees(/follows n/, "stderr");
  const responses = [
    ["INCR", "n"],
    ["SET", "big", "x".repeat(200_000)],
  ].map((words) => post(lagging, words, token));
  const results = await Promise.all(responses.map(async (response) => (await response).json()));
  assert.deepEqual(results, [{ result: 1 }, { result: "OK" }]);
});

test("REST requests wait while a node is loading, but INFO and health checks do not", async () => {
  using folder = new TemporaryFolder();
  await writeLog(
    folder.path,
    Array.from({ length: 60 }, (_, i) => batchOfMany(String(i % 10))),
  );
  const port = await reservePort(2);
  const url = `http://127.0.0.1:${port}`;
  const args = ["start", "--data", folder.path, "--listen", "127.0.0.1:0", "--rest-listen", `${port}`];
  await using node = startKvorum([...args, "--http-listen", `${port + 1}`, "--login-timeout", "1"], {
    environment: { KVORUM_REQUIREPASS: password },
  });
  assert.match(String(await poll(() => call(url, "INFO").catch(() => undefined))), /^loading:1/m);
  const results = Promise.all([call(url, "GET", "0:0"), call(url, "PING")]);
  assert.equal((await fetch(`http://127.0.0.1:${port + 1}/healthz`)).status, 200);
  assert.deepEqual(await results, ["v", "PONG"]);
  assert.equal(await node.stop(), 0);
});

test("the REST port of a cluster member refuses connections until the member has its data", async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort(3);
  // Nothing listens at the address to join, so the member never gets any data.
  await using node = startKvorum([
    ...["start", "--data", folder.path, "--listen", "127.0.0.1:0", "--join", `127.0.0.1:${port + 2}`],
    ...["--rest-listen", `${port}`, "--http-listen", `${port + 1}`],
  ]);
  const readiness = await poll(() => fetch(`http://127.0.0.1:${port + 1}/readyz`).catch(() => undefined));
  assert.equal(readiness.status, 503);
  await node.sees(/join/, "stderr");
  await assert.rejects(Peer.open(port), /ECONNREFUSED/);
  assert.equal(await node.stop(), 0);
});
