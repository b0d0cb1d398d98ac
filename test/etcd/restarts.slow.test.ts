import { equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { endpoint, etcdPort, ids } from "../support/etcd/members.ts";
import { until } from "../support/until.ts";

const key = Buffer.from("a");

test("a starting member answers probes and delays calls; without a quorum it serves local reads", async () => {
  await using cluster = new Cluster(ids);
  // Writes wait four election timeouts for a leader, which must cover the start of a busy cluster.
  const options = ["--cluster", cluster.list, "--write-timeout", "120000", "--election-timeout", "3000"];
  const start = (id: string) => cluster.start(id, ...options, "--etcd-listen", endpoint(cluster, id));
  const url = `http://${endpoint(cluster, "n1")}`;
  const statusOf = (path: string): Promise<number> =>
    fetch(url + path).then(
      ({ status }) => status,
      () => 0,
    );

  // The member cannot finish starting until the others do.
  start("n1");
  await until(async () => (await statusOf("/livez")) === 200, 50);
  await using client = await GrpcClient.connect(etcdPort, cluster.hostOf("n1"));
  const put = client.call("KV/Put", ["PutRequest", { key, value: Buffer.alloc(500_000) }], "PutResponse");
  const jsonPut = fetch(`${url}/v3/kv/put`, { method: "POST", body: '{"key":"Yg=="}' });
  equal(await statusOf("/readyz"), 503);
  start("n2");
  start("n3");
  ok((await put).header!.member_id > 0n);
  equal((await jsonPut).status, 200);

  // The last member to stop does not wait for the write timeout, nor for its limit on draining calls.
  await cluster.stop("n2");
  await cluster.stop("n3");
  const status = () => client.call("Maintenance/Status", ["Nothing", {}], "StatusResponse");
  await until(async () => (await status()).leader === 0n, 50);
  const hopeless = rejects(client.call("KV/Put", ["PutRequest", { key }], "PutResponse"), { code: 14 });
  await status();
  await Promise.all([hopeless, cluster.stop("n1")]);
  start("n1");
  await until(async () => (await statusOf("/livez")) === 200, 50);
  await using alone = await GrpcClient.connect(etcdPort, cluster.hostOf("n1"));
  equal((await alone.call("Maintenance/Status", ["Nothing", {}], "StatusResponse")).leader, 0n);
  const range = await alone.call("KV/Range", ["RangeRequest", { key, serializable: true }], "RangeResponse");
  equal(range.count, 1n);
});
