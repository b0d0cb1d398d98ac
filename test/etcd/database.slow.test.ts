import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { endpoint, ids } from "../support/etcd/members.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll } from "../support/until.ts";

/** The setting `etcd-database` in clusters of real processes. */

const object = { key: btoa("/registry/object"), value: btoa("value") };

function start(cluster: Cluster, id: string, ...flags: readonly string[]): void {
  cluster.start(id, "--etcd-listen", endpoint(cluster, id), "--write-timeout", "60000", ...flags);
}

/** Calls the JSON gateway, and retries while the cluster is unavailable. */
async function etcd(
  cluster: Cluster,
  id: string,
  method: string,
  request: object,
): Promise<{ kvs?: unknown }> {
  await cluster.serving(id);
  return poll(async () => {
    const url = `http://${endpoint(cluster, id)}/v3/kv/${method}`;
    const headers = { connection: "close" };
    const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(request) });
    const body = await response.text();
    if (response.ok) return JSON.parse(body);
    assert.equal(response.status, 503, body);
    return undefined;
  }, 20);
}

async function read(cluster: Cluster, id: string): Promise<unknown> {
  const { kvs } = await etcd(cluster, id, "range", { key: object.key });
  assert.ok(kvs !== undefined, `${id} has the key`);
  return kvs;
}

test("members with different flags agree on the database, and a backup keeps it", async () => {
  await using cluster = new Cluster(ids);
  const listed = ["--cluster", cluster.list];
  start(cluster, "n1", ...listed, "--etcd-database", "15");
  for (const id of ["n2", "n3"]) start(cluster, id, ...listed);
  await etcd(cluster, "n1", "put", object);
  const stored = await read(cluster, "n2");
  assert.equal(await cluster.call("n2", "FLUSHALL"), "OK");

  await cluster.stop("n3");
  start(cluster, "n3", ...listed, "--etcd-database", "14");
  await cluster.logs("n3", /etcd-database is 14 on this node, but .* from database 15/);
  for (const id of ids) {
    assert.deepEqual(await read(cluster, id), stored);
    assert.deepEqual(await cluster.call(id, "CONFIG", "GET", "etcd-database"), ["etcd-database", "15"]);
  }

  using folder = new TemporaryFolder();
  await using restored = new Cluster(["n1"]);
  const file = join(folder.path, "backup.kvorum");
  for (const words of [
    ["backup", file, "-c", cluster.clientsOf("n1")],
    ["restore", file, "--data", restored.directoryOf("n1")],
  ]) {
    const { code, stderr } = await runKvorum(words);
    assert.equal(code, 0, stderr);
  }
  start(restored, "n1");
  assert.equal(await restored.call("n1", "FLUSHALL"), "OK");
  assert.deepEqual(await read(restored, "n1"), stored);
});

test("a restart that adds the flag serves the old keys until they are moved", async () => {
  await using cluster = new Cluster(ids);
  for (const id of ids) start(cluster, id, "--cluster", cluster.list);
  await etcd(cluster, "n1", "put", object);
  const stored = await read(cluster, "n1");

  for (const id of ids) {
    await cluster.stop(id);
    start(cluster, id, "--cluster", cluster.list, "--etcd-database", "15");
    assert.deepEqual(await read(cluster, id), stored);
  }
  for (const id of ids) await cluster.logs(id, /etcd-database is 15 on this node, but .* from database 0/);
  assert.equal(await cluster.call("n2", "ETCD", "DATABASE", "15", "MOVE"), "OK");
  assert.equal(await cluster.call("n2", "FLUSHALL"), "OK");
  for (const id of ids) assert.deepEqual(await read(cluster, id), stored);
});
