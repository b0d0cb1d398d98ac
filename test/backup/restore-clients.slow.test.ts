import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { endpoint } from "../support/etcd/members.ts";
import { until } from "../support/until.ts";

function post(cluster: Cluster, id: string, path: string, body: unknown = {}): Promise<Response> {
  return fetch(`http://${endpoint(cluster, id)}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
}

/** Asserts that watches which resume after these revisions end as compacted, with CHANGES and with etcd's API. */
async function assertCompacted(cluster: Cluster, id: string, revisions: readonly number[]): Promise<void> {
  for (const since of revisions) {
    const reply = await cluster.call(id, "CHANGES", "PREFIX", "", "SINCE", `${since}`, "TIMEOUT", "1000");
    assert.match(String(reply), /^-COMPACTED/, `since ${since}`);
    const create_request = { key: btoa("app/limit"), start_revision: since + 1 };
    const { body } = await post(cluster, id, "watch", { create_request });
    let text = "";
    for await (const part of body!.pipeThrough(new TextDecoderStream())) {
      text += part;
      if (/"events"|"canceled"/.test(text)) break;
    }
    assert.match(text, /"canceled":true,"compact_revision":"\d{10,}"/, `since ${since}`);
  }
}

async function revisionOf(cluster: Cluster, id: string): Promise<number> {
  return Number(await cluster.call(id, "CONSISTENCY", "AWAIT", "0", "1"));
}

async function succeeds(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await runKvorum(args);
  assert.equal(code, 0, stderr);
}

test("running programs reload after a restore, and every resumed watch is compacted", async (t) => {
  await using cluster = new Cluster(["n1"]);
  const start = () => cluster.start("n1", "--etcd-listen", endpoint(cluster, "n1")).sees(/serves on/);
  const file = `${cluster.directoryOf("n1")}.kvorum`;
  const restore = async (): Promise<void> => {
    await cluster.kill("n1");
    cluster.loseDisk("n1");
    await succeeds("restore", file, "--data", cluster.directoryOf("n1"));
    await start();
  };
  await start();
  const client = new KvClient(cluster.clientsOf("n1"), { cache: true });
  t.after(() => client.destroy());
  await client.set("app/limit", 1);
  const config = await client.config("app/");
  const election = client.election("scheduler");
  const former = await election.campaign("former", { ttl: 2_000 });
  await succeeds("backup", file, "-c", cluster.clientsOf("n1"));
  const backedUp = await revisionOf(cluster, "n1");

  await former.release();
  const lock = await client.lock("report", { ttl: 60_000 });
  await client.service("api").register({ address: "living:80" }, { ttl: 2_000 });
  await client.setMany({ "app/limit": 2, "app/later": 3 });
  await until(() => JSON.stringify(config.current) === '{"later":3,"limit":2}');
  assert.equal(await client.get("app/limit"), "2");
  const plain = client.watch("app/");
  await plain.ready;
  const lost = await revisionOf(cluster, "n1");
  await restore();

  await assertCompacted(cluster, "n1", [0, backedUp - 1, backedUp, lost, 1e9, 5e9]);
  await assert.rejects(plain.next(), { code: "COMPACTED" });
  await until(() => JSON.stringify(config.current) === '{"limit":1}');
  assert.equal(await client.get("app/limit"), "1");
  await until(() => lock.signal.aborted);
  assert.ok((await client.lock("report")).token > lock.token);
  // The backup contains the former leader, whose lease nobody renews.
  await election.campaign("next");
  assert.equal(await election.leader(), "next");
  for await (const instances of client.service("api").instances()) if (instances.length === 1) break;

  const firstRestore = await revisionOf(cluster, "n1");
  await restore();
  await assertCompacted(cluster, "n1", [firstRestore]);
});

test("a replica without its source refuses backups unless they may be stale, and recover compacts its history", async () => {
  await using cluster = await Cluster.start("n1");
  const etcd = ["--etcd-listen", endpoint(cluster, "n2")];
  cluster.start("n2", "--replica-of", cluster.clientsOf("n1"), ...etcd);
  await cluster.call("n1", "CHANGES", "PREFIX", "", "TIMEOUT", "1");
  await cluster.call("n1", "SET", "app/limit", "1");
  assert.equal(await cluster.call("n2", "GET", "app/limit"), "1");
  const last = await revisionOf(cluster, "n2");
  const file = `${cluster.directoryOf("n2")}.kvorum`;
  const backup = ["backup", file, "-c", cluster.clientsOf("n2")];
  await cluster.kill("n1");

  const [refused, snapshot] = await Promise.all([
    runKvorum(backup),
    post(cluster, "n2", "maintenance/snapshot"),
  ]);
  assert.match(refused.stderr, /cannot confirm that its data is current .*: use another member, or --stale/);
  assert.deepEqual([refused.code, existsSync(file)], [1, false]);
  assert.deepEqual([snapshot.status, /no leader/.test(await snapshot.text())], [503, true]);
  await succeeds(...backup, "--stale");

  await cluster.kill("n2");
  await succeeds("recover", "--data", cluster.directoryOf("n2"), "--force-new-cluster", "--yes");
  cluster.start("n2", ...etcd);
  await assertCompacted(cluster, "n2", [last - 1, last, last + 5]);
});
