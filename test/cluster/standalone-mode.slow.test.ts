import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

const ids = ["n1", "n2", "n3"];

/** Everything by which clients tell a single master from a replica or a cluster node. */
async function identityOf(client: RawClient): Promise<unknown[]> {
  const info = String(await client.call("INFO"));
  const hello = (await client.call("HELLO", "2")) as unknown[];
  const [role, , replicas] = (await client.call("ROLE")) as unknown[];
  const identity = [
    info.match(
      /^(?:redis_mode|role|connected_slaves|slave\d+|slave_repl_offset|master_(?:host|port|link\w+)|cluster_enabled):.*/gm,
    ),
    hello.slice(hello.indexOf("mode"), hello.indexOf("modules")),
    role,
    replicas,
  ];
  const clusterCommands = ["INFO", "SLOTS", "SHARDS", "NODES", "MYID", "KEYSLOT a"].map(
    (name) => `CLUSTER ${name}`,
  );
  for (const line of [...clusterCommands, "READONLY", "READWRITE", "CONFIG GET cluster-enabled"])
    identity.push(await client.call(...line.split(" ")));
  return identity;
}

describe("with redis-mode standalone", () => {
  let cluster: Cluster;
  let leader: string;
  let follower: string;

  before(async () => {
    cluster = await Cluster.startWith(["--redis-mode", "standalone"], ...ids);
    leader = await cluster.leader("n1");
    follower = ids.find((id) => id !== leader)!;
  });
  after(() => cluster[Symbol.asyncDispose]());

  test("every member describes itself as a single Redis does", redis, async () => {
    await using theirs = await startRedis();
    using reference = await RawClient.connect(theirs.port);
    const expected = await identityOf(reference);
    for (const id of ids) {
      using client = await cluster.client(id);
      assert.deepEqual(await identityOf(client), expected, id);
    }
  });

  test("kvorum status still shows all members", async () => {
    const { stdout } = await runKvorum(["status", "-c", cluster.clientsOf(follower)]);
    for (const id of ids) assert.match(stdout, new RegExp(`^${id} +(leader|follower) `, "m"));
  });

  test("KvClient finds the other members, and continues when the only one that it was given is killed", async () => {
    const client = new KvClient({ addresses: [cluster.clientsOf(leader)], timeout: 60_000 });
    try {
      await client.set("k", "v");
      await cluster.kill(leader);
      assert.equal(await client.get("k"), "v");
    } finally {
      await client.close();
    }
  });

  test("a member without a leader is still a master", async () => {
    for (const id of ids) if (id !== leader && id !== follower) await cluster.kill(id);
    assert.match(String(await cluster.call(follower, "INFO", "replication")), /^role:master\r$/m);
  });
});

test("redis-mode standalone cannot be combined with redirect moved", async () => {
  const { code, stderr } = await runKvorum([
    "config",
    "check",
    "--redis-mode",
    "standalone",
    "--redirect",
    "moved",
  ]);
  assert.notEqual(code, 0);
  assert.match(stderr, /a standalone master never replies MOVED/);
});
