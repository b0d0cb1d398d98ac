import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { parseAddress } from "../../src/base/address.ts";
import { Cluster } from "../support/cluster.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const etcdPort = 23_790;
const events = "notify-keyspace-events";

/** Sends commands as one pipeline, and returns the last reply as text. */
async function send(client: RawClient, ...lines: readonly string[]): Promise<string> {
  return String((await client.pipeline(lines.map((line) => line.split(" ")))).at(-1));
}

/** Starts the members. Whatever the others send to n3, which is a follower, arrives `delayMs` late. */
async function startWithDelay(cluster: Cluster, delayMs = 80, ...shared: string[]): Promise<Disposable> {
  const { host, port } = parseAddress(cluster.peersOf("n3"))!;
  const proxy = net.createServer((from) => {
    const to = net.connect(port + 1, host);
    from.on("data", (bytes) => setTimeout(() => to.write(bytes), delayMs));
    to.pipe(from);
    from.on("error", () => {}).on("close", () => to.destroy());
    to.on("error", () => from.destroy());
  });
  await once(proxy.listen(port, host).unref(), "listening");
  const start = (id: string, ...flags: readonly string[]): unknown =>
    cluster.start(
      id,
      "--cluster",
      cluster.list,
      "--etcd-listen",
      `${cluster.hostOf(id)}:${etcdPort}`,
      ...shared,
      ...flags,
    );
  start("n1");
  start("n2");
  start("n3", "--peer-listen", `${host}:${port + 1}`, "--peer-announce", `${host}:${port}`);
  if ((await cluster.leader("n1")) === "n3") {
    cluster.pause("n3");
    await cluster.leader("n1", "n3");
    cluster.resume("n3");
  }
  for (const id of ids) await cluster.call(id, "HSET", "h", "f", "v");
  return { [Symbol.dispose]: () => void proxy.close() };
}

test("changes with a delayed member", async (t) => {
  await using cluster = new Cluster(ids);
  using _proxy = await startWithDelay(cluster);
  using near = await cluster.client("n1");
  using far = await cluster.client("n3");
  const etcd = async (id: string, path: string, body: object): Promise<number> => {
    const url = `http://${cluster.hostOf(id)}:${etcdPort}/v3/auth/${path}`;
    return (await fetch(url, { method: "POST", body: JSON.stringify(body) })).status;
  };

  await t.test("users hold there before the reply", async () => {
    using user = await cluster.client("n3");
    assert.equal(await send(near, "ACL SETUSER u on nopass ~* +@all"), "OK");
    assert.equal(await send(user, "AUTH u any"), "OK");
    await send(near, "ACL SETUSER u -set");
    assert.match(await send(user, "SET k v"), /^-NOPERM/);
    await send(near, "ACL SETUSER u >old");
    assert.equal(await send(far, "ACL SETUSER u <old"), "OK");
    assert.equal(await send(near, "ACL DELUSER u"), "1");
    assert.equal(await send(far, "ACL USERS"), "default");
  });

  await t.test("settings hold there before the reply, also of EXEC", async () => {
    assert.equal(await send(near, `CONFIG SET ${events} gK`), "OK");
    assert.equal(await send(far, `CONFIG GET ${events}`), `${events},gK`);
    const change = `CONFIG SET ${events} lK`;
    assert.equal(
      await send(near, "SET n 0", "MULTI", "INCR n", change, "INCR n", change, "EXEC"),
      "1,OK,2,OK",
    );
    assert.equal(await send(far, `CONFIG GET ${events}`), `${events},lK`);
    assert.equal(await send(far, "MULTI", change, "EXEC", "INCR n"), "3");
    await send(near, "CONFIG SET busy-reply-threshold 7000");
    assert.match(await send(far, "CONFIG GET busy-reply-threshold"), /7000/);
  });

  await t.test("a password that two members add at once can be removed", async () => {
    await send(far, "ACL SETUSER twice on");
    await Promise.all([far, near].map((client) => send(client, "ACL SETUSER twice >same >a >b >c >d")));
    assert.equal(await send(far, "ACL SETUSER twice <same"), "OK");
    using user = await cluster.client("n3");
    assert.match(await send(user, "AUTH twice same"), /^-WRONGPASS/);
  });

  await t.test("etcd's API sees the current users and roles", async () => {
    const statuses = await Promise.all(ids.map((id) => etcd(id, "user/add", { name: "e", password: id })));
    assert.equal(statuses.filter((status) => status === 200).length, 1);
    assert.equal(await etcd("n1", "role/add", { name: "r" }), 200);
    assert.equal(await etcd("n3", "user/grant", { user: "e", role: "r" }), 200);
  });

  await t.test("a hung or dead member does not fail a change", async () => {
    cluster.pause("n3");
    assert.equal(await send(near, "ACL SETUSER hung"), "OK");
    assert.equal(await send(near, `CONFIG SET ${events} gK`), "OK");
    await cluster.kill("n3");
    assert.equal(await send(near, "ACL DELUSER hung"), "1");
  });

  await t.test("without a quorum, a setting changes on one member but is not acknowledged", async () => {
    assert.equal(await send(near, "CONFIG SET maxmemory-policy allkeys-lru"), "OK");
    await cluster.kill("n2");
    for (const pair of ["maxmemory-policy noeviction", "maxmemory-policy noeviction", "requirepass new"]) {
      assert.match(await send(near, `CONFIG SET ${pair}`), /^-UNKNOWN_OUTCOME/);
      assert.equal(await send(near, `CONFIG GET ${pair.split(" ")[0]}`), pair.replace(" ", ","));
    }
    assert.equal(await send(near, "CONFIG SET timeout 100"), "OK");
  });
});

test("a member that lags by seconds applies maxmemory to the current eviction policy", async () => {
  await using cluster = new Cluster(ids);
  // The confirmation from n3 takes several delayed messages, which use up most of the default timeout.
  using _proxy = await startWithDelay(cluster, 1_400, "--write-timeout", "30000");
  using near = await cluster.client("n1");
  using far = await cluster.client("n3");
  const evicts = send(near, "CONFIG SET maxmemory-policy allkeys-lru maxmemory 2gb");
  const read = async (name: string) => String(await cluster.call("n2", "CONFIG", "GET", name));
  await until(async () => /allkeys-lru/.test(await read("maxmemory-policy")));
  assert.equal(await send(far, "CONFIG SET maxmemory 1gb"), "OK");
  assert.deepEqual([await evicts, await read("maxmemory")], ["OK", `maxmemory,${2 ** 30}`]);
});

test("without a quorum, only a member's own memory limit is acknowledged", async () => {
  await using cluster = await Cluster.start(...ids);
  for (const id of ["n2", "n3"]) await cluster.kill(id);
  using client = await cluster.client("n1");
  assert.equal(await send(client, "CONFIG SET maxmemory 1gb"), "OK");
  // The other members could have enabled eviction meanwhile.
  assert.match(await send(client, "CONFIG SET maxmemory-policy noeviction"), /^-UNKNOWN_OUTCOME/);
});

test("EXEC with CONFIG SET gets exactly one reply if writes need all voters", async () => {
  await using cluster = await Cluster.startWith(["--write-quorum", "3"], ...ids);
  const leader = await cluster.leader("n1");
  await cluster.call(leader, "HSET", "h", "f", "v");
  using client = await cluster.client(leader);
  const transaction = ["INCR h", "MULTI", `CONFIG SET ${events} gK`, "INCR n", "EXEC"];
  assert.equal(await send(client, ...transaction), "OK,1");
  cluster.pause(ids.find((id) => id !== leader)!);
  assert.match(await send(client, ...transaction), /^-(UNDER_REPLICATED|NOREPLICAS)/);
  assert.equal(await send(client, "PING"), "PONG");
});
