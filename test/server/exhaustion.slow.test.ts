import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { LocalAlarms } from "../../src/node/health/alarms.ts";
import { encodeRequest, type RequestArgument } from "../../src/protocol/request-encoder.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** One client exhausts a resource. Its error must name the cause, and other clients must be unaffected. */
const mib = 2 ** 20;

/** Starts a node with little memory for data. */
async function startSmall(dataBytes: number = 8 * mib): Promise<Front> {
  const front = await Front.start();
  using client = await RawClient.connect(front.redis.port);
  await client.call(
    "CONFIG",
    "SET",
    "maxmemory",
    front.redis.server.budget.assess().countedBytes + dataBytes,
  );
  return front;
}

/** Pipelines `count` commands, and returns the last reply. */
async function flood(
  client: RawClient,
  count: number,
  commandOf: (i: number) => RequestArgument[],
): Promise<string> {
  client.send(Buffer.concat(Array.from({ length: count }, (_, i) => encodeRequest(commandOf(i)))));
  return String((await client.replies(count)).at(-1));
}

async function checkOtherClient({ redis }: Front): Promise<void> {
  await using client = new KvClient(`127.0.0.1:${redis.port}`);
  await client.set("n", 0);
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => client.increment("n"))), [1, 2, 3]);
  assert.equal(await client.call("EVAL", "return redis.call('incr', 'n')", 0), 4);
}

function alarmsOf({ redis }: Front): string[] {
  return new LocalAlarms(redis.server).current().map(({ summary }) => summary);
}

function grant(etcd: GrpcClient): Promise<unknown> {
  return etcd.call("Lease/LeaseGrant", ["LeaseGrantRequest", { TTL: 600n }], "LeaseGrantResponse");
}

test("sessions", async () => {
  using _ = lowerLimits({ sessionsMax: 10 });
  await using front = await startSmall();
  using greedy = await RawClient.connect(front.redis.port);
  assert.match(await flood(greedy, 11, () => ["SESSION", "OPEN", 600_000]), /^-BUSY 10 sessions are open/);
  assert.deepEqual(alarmsOf(front), ["too many sessions"]);
  await checkOtherClient(front);
});

test("stored replies, beyond maxmemory", async () => {
  using _ = lowerLimits({ sessionsBytesMax: 12 * mib });
  await using front = await startSmall();
  using greedy = await RawClient.connect(front.redis.port);
  await greedy.call("SET", "large", "v".repeat(500_000));
  let reply = "";
  for (let round = 0; round < 5; round++) {
    const id = Number(await greedy.call("SESSION", "OPEN", 600_000));
    reply = await flood(greedy, 6, (i) => ["SESSION", "ID", id, i + 1, 1, "GETEX", "large", "PERSIST"]);
  }
  assert.match(reply, /^-BUSY the replies of all sessions/);
  await checkOtherClient(front);
});

test("leases, by their share of maxmemory", async () => {
  await using front = await startSmall();
  using greedy = await RawClient.connect(front.redis.port);
  await using etcd = await GrpcClient.connect(front.port);
  assert.match(await flood(greedy, 50_000, () => ["LEASE", "GRANT", 600_000]), /^-OOM too many leases/);
  assert.ok(alarmsOf(front).includes("too many leases") && !alarmsOf(front).includes("memory is full"));
  await assert.rejects(grant(etcd), { code: 8, message: /^etcdserver: too many leases/ });
  await checkOtherClient(front);
});

test("leases that scripts grant", async () => {
  await using front = await startSmall(2 * mib);
  using greedy = await RawClient.connect(front.redis.port);
  const script = ["EVAL", "for i = 1, 1000 do redis.call('lease', 'grant', 600000) end", 0];
  assert.match(await flood(greedy, 50, () => script), /^-OOM too many leases/);
  const transaction = [["MULTI"], script, ["EXEC"]];
  assert.match(await flood(greedy, 3, (i) => transaction[i]!), /^-OOM too many leases/);
  const id = Number(await greedy.call("SESSION", "OPEN", 600_000));
  assert.match(String(await greedy.call("SESSION", "ID", id, 1, 1, ...script)), /^-OOM too many leases/);
  await checkOtherClient(front);
});

test("leases that one transaction grants, beyond maxmemory", async () => {
  await using front = await startSmall(2 * mib);
  using greedy = await RawClient.connect(front.redis.port);
  await greedy.call("MULTI");
  await flood(greedy, 40_000, () => ["LEASE", "GRANT", 600_000]);
  assert.ok(Array.isArray(await greedy.call("EXEC")));
  await checkOtherClient(front);
});

test("leases, by their number", async () => {
  using _ = lowerLimits({ leasesMax: 2_500 });
  await using front = await Front.start();
  using greedy = await RawClient.connect(front.redis.port);
  await using etcd = await GrpcClient.connect(front.port);
  const id = Number(await greedy.call("LEASE", "GRANT", 600_000));
  const script = "for i = 1, 3000 do redis.call('lease', 'grant', 600000) end";
  assert.match(String(await greedy.call("EVAL", script, 0)), /^-BUSY too many leases/);
  await assert.rejects(grant(etcd), { code: 8, message: /^etcdserver: too many leases/ });
  const { leases } = await etcd.call("Lease/LeaseLeases", ["Nothing", {}], "LeaseLeasesResponse");
  assert.deepEqual([leases.length, new Set(leases.map(({ ID }) => ID)).size], [2_500, 2_500]);
  await checkOtherClient(front);
  assert.equal(await greedy.call("LEASE", "RENEW", id), 600_000);
  await greedy.call("LEASE", "REVOKE", id);
  await grant(etcd);
});

test("loaded scripts, beyond maxmemory", async () => {
  using _ = lowerLimits({ scriptsBytesMax: 10 * mib });
  await using front = await startSmall();
  using greedy = await RawClient.connect(front.redis.port);
  const load = (i: number) => ["SCRIPT", "LOAD", `return ${i} -- ${"x".repeat(100_000)}`];
  const first = await flood(greedy, 1, load);
  const evicted = await flood(greedy, 110, load);
  const last = await flood(greedy, 300, load);
  assert.deepEqual(await greedy.call("SCRIPT", "EXISTS", first, evicted, last), [1, 0, 1]);
  await checkOtherClient(front);
});

test("blocked commands", async () => {
  using _ = lowerLimits({ waitersMax: 3 });
  await using front = await startSmall();
  const clients = await Promise.all([1, 2, 3, 4].map(() => RawClient.connect(front.redis.port)));
  const replies = clients.map((client) => client.call("BLPOP", "jobs", 0));
  assert.match(String(await Promise.race(replies)), /^-BUSY 3 /);
  await checkOtherClient(front);
  using producer = await RawClient.connect(front.redis.port);
  await producer.call("RPUSH", "jobs", 1, 2, 3);
  assert.equal((await Promise.all(replies)).filter(Array.isArray).length, 3);
  for (const client of clients) client.socket.destroy();
});

test("watches on many streams, and with WATCHKEYS", async () => {
  using _ = lowerLimits({ watchesBytesMax: 100_000 });
  await using front = await startSmall();
  /** Opens a stream for each watch until one is refused. Returns the number of watches. */
  const fill = async (etcd: GrpcClient): Promise<number> => {
    for (let count = 0; count < 100; count++) {
      const stream = etcd.open("Watch/Watch", "WatchRequest", "WatchResponse");
      stream.send({ create_request: { key: Buffer.from("k") } });
      const { canceled, cancel_reason } = (await stream.next()).value!;
      if (!canceled) continue;
      assert.match(cancel_reason, /^etcdserver: too many watches/);
      return count;
    }
    assert.fail("no watch was refused");
  };
  let capacity: number;
  {
    await using greedy = await GrpcClient.connect(front.port);
    capacity = await fill(greedy);
    using other = await RawClient.connect(front.redis.port);
    await other.call("HELLO", 3);
    assert.ok((await other.call("WATCHKEYS", "PREFIX", "k")) instanceof Map);
    assert.match(await flood(other, 20, () => ["WATCHKEYS", "PREFIX", "k"]), /^-TOO_LARGE too many watches/);
    await checkOtherClient(front);
  }
  await until(() => front.redis.server.watches.size === 0);
  await using next = await GrpcClient.connect(front.port);
  assert.equal(await fill(next), capacity);
});
