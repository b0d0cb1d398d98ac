import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { startPair } from "../support/server/virtual-pair.ts";

/** FT.CREATE of an existing index is answered as a linearizable read. A virtual client shows its error as "-ERR". */

const create = "FT.CREATE i SCHEMA t TAG";

for (const role of ["leader", "follower"] as const) {
  test(`a pipeline of FT.CREATE needs no log entry and one read index, at a ${role}`, async (t) => {
    await using pair = await startPair();
    const send = pair[role].connect();
    const { replica } = pair[role].server;
    assert.deepEqual(await send(create), ["OK"]);
    await pair.cluster.settled();
    const { lastIndex } = replica.status!;
    const barrier = t.mock.method(replica as Required<typeof replica>, "barrier");
    assert.deepEqual(await send(`${create}; GET k; ${create}; ${create}`), ["-ERR", "null", "-ERR", "-ERR"]);
    assert.equal(barrier.mock.callCount(), 1);
    assert.deepEqual(await send(create), ["-ERR"]);
    assert.equal(barrier.mock.callCount(), 2);
    await pair.cluster.settled();
    assert.equal(replica.status!.lastIndex, lastIndex);
    assert.match(String(await send("INFO commandstats")), /cmdstat_ft.create:calls=5,.*failed_calls=4/);
  });

  test(`FT.CREATE follows the earlier commands of its pipeline, at a ${role}`, async () => {
    await using pair = await startPair();
    const send = pair[role].connect();
    await send(create);
    for (const drop of ["FT.DROPINDEX i", "FLUSHALL", "MULTI; FT.DROPINDEX i; EXEC"]) {
      const replies = await send(`${create}; ${drop}; ${create}; ${create}; FT._LIST`);
      assert.deepEqual([replies[0], ...replies.slice(-3)], ["-ERR", "OK", "-ERR", "i"], drop);
    }
    assert.equal((await send(`MULTI; FT.DROPINDEX i; ${create}; EXEC`)).at(-1), "OK,OK");
  });
}

test("a lagging follower creates an index that has been dropped, even for a client with stale reads", async () => {
  await using pair = await startPair();
  const [admin, send] = [pair.leader.connect(), pair.follower.connect()];
  assert.deepEqual(await send(`READONLY; ${create}`), ["OK", "OK"]);
  assert.deepEqual(await send(create), ["-ERR"]);
  await pair.lagDuring(() => admin("FT.DROPINDEX i"));
  assert.deepEqual(await send(`FT._LIST; ${create}`), ["i", "OK"]);
});

test("a member without a quorum does not claim that the index exists", async () => {
  await using pair = await startPair();
  const send = pair.leader.connect();
  await send(create);
  pair.cluster.loses = () => true;
  assert.deepEqual(await send(`${create}; ${create}`), ["-CLUSTERDOWN", "-CLUSTERDOWN"]);
  pair.cluster.loses = () => false;
  await pair.cluster.leader();
  assert.deepEqual(await send(create), ["-ERR"]);
});

test("a full store reports an existing index, and refuses a new one", async () => {
  await using node = await LiveServer.start({ requirepass: "secret" });
  using client = await RawClient.connect(node.port);
  const words = create.split(" ");
  await client.pipeline([["AUTH", "secret"], words, ["SET", "k", "v"], ["CONFIG", "SET", "maxmemory", 1]]);
  assert.equal(await client.call(...words), "-Index already exists");
  assert.match(String(await client.call(...words.with(1, "other"))), /^-OOM /);
  using anonymous = await RawClient.connect(node.port);
  assert.match(String(await anonymous.call(...words)), /^-NOAUTH /);
});
