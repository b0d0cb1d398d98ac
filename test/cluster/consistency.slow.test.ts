import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { Cluster } from "../support/cluster.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { testBesideRedis } from "../support/server-harness.ts";

const ids = ["n1", "n2", "n3"];

testBesideRedis({
  "READONLY and READWRITE where there is no cluster": ["readonly", "readwrite", "readonly x", "get k"],
});

test("a connection says how many voters its writes and reads take, as far as that makes sense", async () => {
  await using cluster = await Cluster.start(...ids);
  await cluster.call("n1", "SET", "k", "v");
  using client = await cluster.client("n2");
  const shown = (): Promise<unknown> => client.call("CONSISTENCY", "SHOW");
  assert.deepEqual(await shown(), ["voters", 3, "write", 2, "read", 2, "read-mode", "linearizable"]);
  assert.equal(
    await client.call("CONSISTENCY", "WRITE", "1"),
    "-ERR W 1 is too little: a majority, 2 of 3 voters, holds every write in any case",
  );
  assert.equal(
    await client.call("CONSISTENCY", "WRITE", "4"),
    "-ERR W 4 is more than there are: this cluster has 3 voters",
  );
  assert.match(
    String(await client.call("CONSISTENCY", "READ", "QUORUM", "R", "1")),
    /^-ERR R 1 is too little/,
  );
  for (const wrong of [["STALE", "R", "2"], ["QUORUM", "R"], ["NONSENSE"]])
    assert.equal(await client.call("CONSISTENCY", "READ", ...wrong), "-ERR syntax error");
  assert.deepEqual(await shown(), ["voters", 3, "write", 2, "read", 2, "read-mode", "linearizable"]);
  assert.equal(await client.call("CONSISTENCY", "WRITE", "3"), "OK");
  assert.equal(await client.call("consistency", "read", "quorum", "r", "3"), "OK");
  assert.deepEqual(await shown(), ["voters", 3, "write", 3, "read", 3, "read-mode", "quorum"]);
  assert.equal(await client.call("SET", "k", "w"), "OK");
  assert.equal(await client.call("GET", "k"), "w");
  assert.equal(await client.call("READONLY"), "OK");
  assert.deepEqual(await shown(), ["voters", 3, "write", 3, "read", 1, "read-mode", "stale"]);
  assert.equal(await client.call("RESET"), "RESET");
  assert.deepEqual(await shown(), ["voters", 3, "write", 2, "read", 2, "read-mode", "linearizable"]);
});

test("long replies stay in order after a write that waits for all voters", async () => {
  await using cluster = await Cluster.start(...ids);
  const elements = Array.from({ length: 8_000 }, (_, i) => String(i).padEnd(600, "x"));
  await cluster.call("n1", "RPUSH", "list", ...elements);
  using client = await cluster.client(await cluster.leader("n1"));
  assert.equal(await client.call("CONSISTENCY", "WRITE", "3"), "OK");
  // The read joins the batch of the write, since its key is still absent when it comes.
  const requests = [
    ["RENAMENX", "list", "long"],
    ["LRANGE", "long", 0, -1],
    ["INCRBY", "n", 2],
  ];
  client.send(Buffer.concat(requests.map((words) => encodeRequest(words))));
  assert.ok((await client.reply()) === 1, "the reply to the write comes first");
  assert.deepEqual(await client.replies(2), [elements, 2]);
});

for (const place of ["the leader", "a follower"]) {
  test(`at ${place}, an unreachable W is refused up front, and other clients' writes are not`, async () => {
    await using cluster = await Cluster.start(...ids);
    await cluster.call("n1", "SET", "k", "v");
    const leader = await cluster.leader("n1");
    const [follower, dead] = ids.filter((id) => id !== leader);
    const asked = place === "the leader" ? leader : follower!;
    using client = await cluster.client(asked);
    assert.equal(await client.call("CONSISTENCY", "WRITE", "3"), "OK");
    await cluster.kill(dead!);
    // While its silence may still be transient, the leader waits for it, and the write is applied.
    let reply: unknown;
    for (let value = 0, applied = "v"; value < 10 && !String(reply).startsWith("-NOREPLICAS"); value++) {
      client.send(Buffer.concat([encodeRequest(["SET", "k", value]), encodeRequest(["GET", "k"])]));
      const replies = await client.replies(2);
      reply = replies[0];
      if (/^(OK|-UNDER_REPLICATED this was applied)/.test(String(reply))) applied = String(value);
      assert.equal(replies[1], applied, "the following read is answered, whatever happens to the write");
    }
    assert.match(
      String(reply),
      /^-NOREPLICAS 3 voters are required for this write and (2 can|the leader cannot)/,
    );
    assert.equal(await cluster.call(asked, "SET", "k", "y"), "OK");
    assert.equal(await client.call("GET", "k"), "y");
  });
}

test("quorum and stale reads need no leader, and linearizable ones do", async () => {
  await using cluster = await Cluster.startWith(["--write-timeout", "1000"], ...ids);
  await cluster.call("n1", "SET", "k", "v");
  for (const id of ids) assert.equal(await cluster.call(id, "GET", "k"), "v");
  using quorum = await cluster.client("n3");
  using stale = await cluster.client("n3");
  await quorum.call("CONSISTENCY", "READ", "QUORUM");
  await stale.call("READONLY");
  assert.equal(await quorum.call("GET", "k"), "v");
  await cluster.kill("n1");
  await cluster.kill("n2");
  assert.equal(await stale.call("GET", "k"), "v");
  assert.match(String(await quorum.call("GET", "k")), /^-CLUSTERDOWN/);
  using client = await cluster.client("n3");
  // It may have been the leader, and takes a while to notice that it has no followers.
  assert.match(String(await client.call("GET", "k")), /^-CLUSTERDOWN/);
});

test("a stale read with MAXLAG is immediate if the lag is known to be within it, and refused if the lag is unknown", async () => {
  await using cluster = await Cluster.startWith(["--write-timeout", "1000"], ...ids);
  await cluster.call("n1", "SET", "k", "v");
  using bounded = await cluster.client("n3");
  using stale = await cluster.client("n3");
  for (const wrong of [["MAXLAG"], ["MAXLAG", "0"], ["MAXLAG", "x"], ["MAXLAG", "1", "2"]])
    assert.match(String(await bounded.call("CONSISTENCY", "READ", "STALE", ...wrong)), /^-ERR/);
  assert.equal(await bounded.call("CONSISTENCY", "READ", "STALE", "MAXLAG", "600000"), "OK");
  // A majority confirms the first read, which also covers the reads of the next ten minutes.
  assert.equal(await bounded.call("GET", "k"), "v");
  await stale.call("READONLY");
  await cluster.kill("n1");
  await cluster.kill("n2");
  assert.equal(await bounded.call("GET", "k"), "v");
  assert.equal(await bounded.call("CONSISTENCY", "READ", "STALE", "MAXLAG", "1"), "OK");
  assert.match(String(await bounded.call("GET", "k")), /^-CLUSTERDOWN/);
  assert.equal(await stale.call("GET", "k"), "v");
});

test("CONSISTENCY AWAIT waits for a revision, and reports the current one on timeout", async () => {
  await using cluster = await Cluster.start(...ids);
  const leader = await cluster.leader("n1");
  await cluster.call(leader, "SET", "k", "v");
  using follower = await cluster.client(ids.find((id) => id !== leader)!);
  using writer = await cluster.client(leader);
  // The members' own writes at startup also take revisions, so the reply is compared with the leader's.
  const current = async (): Promise<number> => {
    await cluster.call(leader, "GET", "k");
    return (await cluster.call(leader, "CONSISTENCY", "AWAIT", "0", "0")) as number;
  };
  const awaitAtLeast = async (least: number, ...args: number[]): Promise<void> => {
    const reply = (await follower.call("CONSISTENCY", "AWAIT", ...args)) as number;
    assert.ok(reply >= least && reply <= (await current()), `revision ${reply}, expected ${least}`);
  };
  const revision = await current();
  const future = revision + 50;
  assert.ok(revision > 0);
  await awaitAtLeast(revision, revision, 0);
  await awaitAtLeast(revision, future, 30);
  const waits = awaitAtLeast(future, future, 0);
  for (let i = 0; i < 50; i++) assert.equal(await writer.call("SET", "k", "w"), "OK");
  await waits;
  await follower.call("READONLY");
  assert.equal(await follower.call("GET", "k"), "w");
  for (const wrong of [
    ["x", "0"],
    ["1", "-1"],
  ])
    assert.match(String(await follower.call("CONSISTENCY", "AWAIT", ...wrong)), /^-ERR/);
});

test("the read mode can be configured for all connections", async () => {
  await using node = await LiveServer.start({ readMode: "quorum", readQuorum: 1 });
  using client = await RawClient.connect(node.port);
  assert.deepEqual(await client.call("CONSISTENCY", "SHOW"), [
    ...["voters", 1, "write", 1, "read", 1, "read-mode", "quorum"],
  ]);
  assert.equal(await client.call("CONSISTENCY", "READ", "STALE"), "OK");
  assert.equal(await client.call("RESET"), "RESET");
  assert.deepEqual(((await client.call("CONSISTENCY", "SHOW")) as unknown[])[7], "quorum");
});
