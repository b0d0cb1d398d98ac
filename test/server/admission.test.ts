import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { HttpServer } from "../../src/http/http-server.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import type { Replica } from "../../src/replica/contract.ts";
import { loading } from "../../src/replica/errors.ts";
import { SentinelServer } from "../../src/sentinel/server.ts";
import type { ClientPause } from "../../src/server/client-pause.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** Each admission rule on each port. */

const loopback = { host: "127.0.0.1", port: 0 };
const bytes = (text: string): Buffer => Buffer.from(text);

/** A node with all ports, an operator's connection, and a client for each way to write. */
async function startNode(settings: Partial<ServerSettings> = {}) {
  const front = await Front.start(settings);
  const { server } = front.redis;
  const http = new HttpServer(server);
  const httpPort = await http.listen(loopback, undefined);
  const sentinelServer = new SentinelServer(server, {
    name: "mymaster",
    electionTimeoutMs: 1_000,
    isUp: () => true,
  });
  await sentinelServer.listen(loopback, undefined);
  const sentinel = await RawClient.connect(sentinelServer.address!.port);
  const operator = await RawClient.connect(front.redis.port);
  const resp = await RawClient.connect(front.redis.port);
  const locker = await RawClient.connect(front.redis.port);
  const text = await RawClient.connect(front.redis.port);
  const etcd = await GrpcClient.connect(front.port);
  if (settings.requirepass) await operator.call("AUTH", settings.requirepass);
  const lease = String(await operator.call("LEASE", "GRANT", "60000"));
  const post = async (url: string, body: object): Promise<string> => {
    const headers = { "content-type": "application/json", connection: "close" };
    return (await fetch(url, { method: "POST", headers, body: JSON.stringify(body) })).text();
  };
  /** Each writes one key, and resolves with the reply or the error as text. */
  const writes: Readonly<Record<string, () => Promise<string>>> = {
    resp: () => resp.call("SET", "resp", "1").then(String),
    lock: () => locker.call("LOCK", "ACQUIRE", "lock", lease).then(String),
    text: () => {
      text.send("SET text a b c\n");
      return text.line();
    },
    http: () => post(`http://127.0.0.1:${httpPort}/api/commands`, { commands: [["SET", "http", "1"]] }),
    grpc: () =>
      etcd.call("KV/Put", ["PutRequest", { key: bytes("grpc") }], "PutResponse").then(() => "OK", String),
    json: () => post(`http://127.0.0.1:${front.port}/v3/kv/put`, { key: btoa("json") }),
  };
  return {
    server,
    operator,
    resp,
    sentinel,
    etcd,
    lease,
    writes,
    /** Asserts that every port refuses its write, with one error for Redis clients and another for etcd clients. */
    async refusesAll(redisError: RegExp, etcdError: RegExp): Promise<void> {
      for (const [port, write] of Object.entries(writes))
        assert.match(await write(), port === "grpc" || port === "json" ? etcdError : redisError, port);
      assert.equal(server.replica.store.keyspace(0).keys, 0);
    },
    leaderPort: async () =>
      ((await sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")) as Reply[]).map(String)[1],
    async [Symbol.asyncDispose]() {
      for (const client of [sentinel, operator, resp, locker, text]) client[Symbol.dispose]();
      await etcd[Symbol.asyncDispose]();
      await sentinelServer.close();
      await http.close();
      await front[Symbol.asyncDispose]();
    },
  };
}

/**
 * Asserts that no request completes before the pause holds `count` of them. The others are queued after those on
 * their connections.
 */
async function assertHeld(
  pause: ClientPause,
  requests: readonly Promise<unknown>[],
  count: number,
): Promise<void> {
  const holds = mock.method(pause, "holds").mock;
  const allHeld = until(() => holds.calls.filter(({ result }) => result).length >= count);
  assert.equal(await Promise.race([...requests, allHeld.then(() => "held")]), "held");
  holds.restore();
}

test("CLIENT PAUSE WRITE holds the writes of every port until UNPAUSE, and no reads", async () => {
  await using node = await startNode();
  const { operator, etcd } = node;
  await operator.call("SET", "old", "1");
  await operator.call("CLIENT", "PAUSE", "60000", "WRITE");
  const held = [
    ...Object.values(node.writes).map((write) => write()),
    etcd.call("KV/Txn", ["TxnRequest", { success: [{ request_put: { key: bytes("txn") } }] }], "TxnResponse"),
    etcd.call("KV/DeleteRange", ["DeleteRangeRequest", { key: bytes("old") }], "DeleteRangeResponse"),
    etcd.call("Lease/LeaseGrant", ["LeaseGrantRequest", { TTL: 60n }], "LeaseGrantResponse"),
    etcd.call("v3lockpb.Lock/Lock", ["LockRequest", { name: bytes("mutex") }], "LockResponse"),
  ];
  await assertHeld(node.server.pause, held, Object.keys(node.writes).length);
  assert.equal(
    (await etcd.call("KV/Range", ["RangeRequest", { key: bytes("old") }], "RangeResponse")).count,
    1n,
  );
  assert.equal(await operator.call("DBSIZE"), 1);
  // Held requests must not reach the replica while it applies the transaction.
  await operator.call("MULTI");
  await operator.call("CLIENT", "UNPAUSE");
  await operator.call("DBSIZE");
  assert.deepEqual(await operator.call("EXEC"), ["OK", 1]);
  await Promise.all(held);
  assert.equal(await operator.call("EXISTS", "old"), 0);
  assert.equal(await operator.call("DBSIZE"), 8);
});

test("CLIENT PAUSE ALL holds etcd reads, but neither lease renewals nor Sentinel", async () => {
  await using node = await startNode();
  const { operator, resp, etcd, lease } = node;
  await etcd.call("Lease/LeaseGrant", ["LeaseGrantRequest", { ID: 77n, TTL: 60n }], "LeaseGrantResponse");
  const session = String(await resp.call("SESSION", "OPEN", "60000"));
  await operator.call("CLIENT", "PAUSE", "60000", "ALL");
  const held = [
    node.writes.grpc!(),
    etcd.call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse"),
  ];
  await assertHeld(node.server.pause, held, held.length);
  const renewal = ["LeaseKeepAliveRequest", { ID: 77n }] as const;
  assert.equal((await etcd.call("Lease/LeaseKeepAlive", renewal, "LeaseKeepAliveResponse")).TTL, 60n);
  assert.equal(await resp.call("LEASE", "RENEW", lease), 60_000);
  assert.equal(await resp.call("SESSION", "ID", session, "1", "1", "LEASE", "RENEW", lease), 60_000);
  assert.equal(await node.leaderPort(), String(node.server.port));
  node.server.pause.end();
  await Promise.all(held);
});

test("etcd calls that are canceled during a pause leave no key behind", async () => {
  await using node = await startNode();
  const { operator, etcd } = node;
  await operator.call("CLIENT", "PAUSE", "60000", "WRITE");
  const put = etcd.open("KV/Put", "PutRequest", "PutResponse");
  const lock = etcd.open("v3lockpb.Lock/Lock", "LockRequest", "LockResponse");
  put.send({ key: bytes("a") });
  lock.send({ name: bytes("mutex") });
  const read = () => etcd.call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse");
  for (const call of [put, lock]) call.endRequests();
  await read();
  for (const call of [put, lock]) call.cancel();
  await read();
  await operator.call("CLIENT", "UNPAUSE");
  // A later call takes the same steps as the canceled ones would, so it finishes after them.
  await etcd.call("v3lockpb.Lock/Lock", ["LockRequest", { name: bytes("later") }], "LockResponse");
  assert.match(String(await operator.call("KEYS", "*")), /^later\/\w+$/);
});

test("every port refuses writes over maxmemory", async () => {
  await using node = await startNode();
  await node.operator.call("CONFIG", "SET", "maxmemory", "1");
  await node.refusesAll(/OOM command not allowed/, /database space exceeded/);
});

test("every port refuses writes while the node is read-only, and Sentinel still answers", async () => {
  await using node = await startNode();
  const replica: { -readonly [Field in keyof Replica]: Replica[Field] } = node.server.replica;
  replica.unavailability = {
    everything: undefined,
    everyWrite: "MISCONF the disk has failed",
    growth: undefined,
  };
  await node.refusesAll(/MISCONF the disk has failed/, /database space exceeded/);
  assert.equal(await node.resp.call("GET", "a"), null);
  assert.equal(await node.leaderPort(), String(node.server.port));
});

test("every port refuses unauthenticated clients", async () => {
  await using node = await startNode({ requirepass: "secret" });
  await node.refusesAll(/NOAUTH|log in/, /user name is empty/);
  const { sentinel, operator } = node;
  for (const command of ["PING", "HELLO"])
    assert.equal(String(await sentinel.call(command)), "-NOAUTH Authentication required.");
  assert.match(String(await sentinel.call("AUTH", "wrong")), /^-WRONGPASS/);
  assert.match(String(await operator.call("ACL", "LOG")), /object,sentinel/);
  assert.equal(await sentinel.call("AUTH", "secret"), "OK");
  assert.equal(await node.leaderPort(), String(node.server.port));
});

test("every port refuses a user without write permission, and Sentinel needs no permission", async () => {
  await using node = await startNode();
  await node.operator.call("ACL", "SETUSER", "default", "-@write");
  await node.refusesAll(/NOPERM/, /permission denied|user name is empty/);
  assert.equal(await node.leaderPort(), String(node.server.port));
});

test("the Sentinel port answers a pipeline in order, apart from the clients of the Redis port", async () => {
  await using node = await startNode();
  const { sentinel, operator } = node;
  sentinel.send(
    "*1\r\n$4\r\nPING\r\nSENTINEL CKQUORUM mymaster\r\nPING\r\nGET a\r\nHELLO\r\nSUBSCRIBE +sdown\r\nROLE\r\n",
  );
  const replies = (await sentinel.replies(7)).map(String).join("\n");
  assert.match(
    replies,
    /^PONG\nOK 1 usable .*\nPONG\n-ERR unknown command 'GET'.*\n.*mode,sentinel,modules,\nsubscribe,\+sdown,1\n-ERR Can't execute 'role'/,
  );
  assert.equal(await operator.call("PUBLISH", "+sdown", "x"), 0);
  assert.doesNotMatch(String(await operator.call("CLIENT", "LIST")), /sub=1/);
});

test("a loading node rejects CONFIG SET requirepass, because it cannot store the password", async () => {
  await using node = await startNode();
  Object.assign(node.server.replica, { unavailability: loading });
  assert.match(String(await node.operator.call("CONFIG", "SET", "requirepass", "secret")), /^-LOADING/);
  assert.equal(node.server.settings.requirepass, "");
  assert.equal(await node.operator.call("CONFIG", "SET", "slowlog-max-len", "1"), "OK");
});
