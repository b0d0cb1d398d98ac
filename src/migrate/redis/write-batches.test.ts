import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FaultProxy } from "../../../test/client/fault-proxy.ts";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { until } from "../../../test/support/until.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { ClusterKeys, isUnknownOutcome } from "../cluster-keys.ts";
import { InFlightWrites } from "../in-flight-writes.ts";
import { type KeyWrite, WriteBatches } from "./write-batches.ts";

const deadline = 4_102_444_800_000;

/** Starts a server. Returns a client of the default user, one of a user with these ACL rules, and the latter's proxy. */
async function start(
  t: TestContext,
  rules: string = "~* +@all",
): Promise<[ClusterKeys, ClusterKeys, FaultProxy]> {
  const node = await LiveServer.start({ databases: 2 });
  const proxy = await FaultProxy.before(node.port);
  const targetAt = ({ port }: { port: number }) => ({ addresses: [{ host: "127.0.0.1", port }], db: 0 });
  const admin = new ClusterKeys({ ...targetAt(node), username: undefined, password: undefined });
  const user = new ClusterKeys({ ...targetAt(proxy), username: "importer", password: "secret" });
  t.after(async () => {
    await Promise.all([admin.close(), user.close()]);
    await proxy[Symbol.asyncDispose]();
    await node[Symbol.asyncDispose]();
  });
  await admin.ask(0, ["ACL", "SETUSER", "importer", "on", ">secret", ...rules.split(" ")]);
  return [admin, user, proxy];
}

type Write = Partial<Omit<KeyWrite, "key">> & { readonly key: string; readonly db?: number };

/** Adds the writes. Resolves with the batches, and with the keys that they have not written. */
async function write(cluster: ClusterKeys, writes: readonly Write[]): Promise<[WriteBatches, string[]]> {
  const inFlight = new InFlightWrites();
  const batches = new WriteBatches(cluster, inFlight);
  const [settled, left]: [string[], string[]] = [[], []];
  for (const { key, db = 0, ...rest } of writes) {
    const settle = (isWritten: boolean): void => {
      settled.push(key);
      if (!isWritten) left.push(key);
    };
    batches.add(db, {
      command: "SET",
      value: Buffer.from(key),
      deadline: 0,
      settle,
      ...rest,
      key: Buffer.from(key),
    });
  }
  await inFlight.end();
  assert.deepEqual(settled.sort(), writes.map(({ key }) => key).sort());
  return [batches, left.sort()];
}

function numbered(count: number, prefix: string = "k"): Write[] {
  return Array.from({ length: count }, (_, i) => ({ key: `${prefix}${i}` }));
}

test("batches replace values and TTLs of any type in each database", async (t) => {
  const [admin, user] = await start(t);
  await admin.ask(0, ["RPUSH", "list", "\0\r\n", 7]);
  const payload = (await admin.ask(0, ["DUMP", "list"])) as Buffer;
  const writes = numbered(96).map(({ key }, i) => ({
    key,
    db: i % 2,
    deadline: [0, deadline + i, 1][i % 3]!,
    ...(i % 4 > 1 && { command: "RESTORE" as const, value: payload }),
  }));
  for (const { db, key } of writes) {
    await admin.ask(db, ["SADD", key, "old"]);
    await admin.ask(db, ["EXPIRE", key, 1_000]);
  }
  assert.deepEqual((await write(user, writes))[1], []);
  for (const { db, key, deadline, command } of writes) {
    assert.equal(await admin.ask(db, ["PEXPIRETIME", key]), deadline === 1 ? -2 : deadline || -1, key);
    const value = await admin.ask(db, command === undefined ? ["GET", key] : ["LRANGE", key, 0, -1]);
    if (deadline !== 1) assert.equal(String(value), command === undefined ? key : "\0\r\n,7");
  }
  assert.deepEqual([...user.writtenDatabases].sort(), [0, 1]);
});

test("a batch is one write, and is limited in keys and in bytes", async (t) => {
  const [admin, user] = await start(t);
  const { mock } = t.mock.method(user, "call");
  await write(user, numbered(2_000));
  assert.deepEqual([mock.callCount(), await admin.size(0)], [2, 2_000]);
  using _limits = lowerLimits({ importPartBytes: 20 });
  await write(user, numbered(10));
  assert.equal(mock.callCount(), 4);
});

test("a key that fails or is too large is returned, and keeps its old value", async (t) => {
  const [admin, user] = await start(t);
  await admin.ask(0, ["MSET", "corrupt", "old", "large", "old"]);
  const value = (await admin.ask(0, ["DUMP", "corrupt"])) as Buffer;
  const [batches, left] = await write(user, [
    ...numbered(20).map(({ key }) => ({ key, command: "RESTORE" as const, value })),
    { key: "corrupt", command: "RESTORE", value: value.subarray(1) },
    { key: "last", command: "RESTORE", value },
    { key: "large", value: Buffer.alloc(100_000) },
  ]);
  assert.deepEqual([left, batches.accepts("RESTORE", 1)], [["corrupt", "large"], true]);
  assert.equal(String(await admin.ask(0, ["MGET", "corrupt", "large", "last"])), "old,old,old");
});

for (const rules of ["~* +@all -eval", "~* +@all -set -mset", "~other:* +@all"])
  test(`all keys are returned, and no more batches are sent, with the rules ${rules}`, async (t) => {
    const [admin, user] = await start(t, rules);
    const [batches, left] = await write(user, numbered(20));
    assert.deepEqual([left.length, await admin.size(0), batches.accepts("SET", 1)], [20, 0, false]);
  });

test("a full store returns all keys", async (t) => {
  const [admin, user] = await start(t);
  assert.equal(String(await admin.ask(0, ["CONFIG", "SET", "maxmemory", 1])), "OK");
  assert.deepEqual([(await write(user, numbered(20)))[1].length, await admin.size(0)], [20, 0]);
});

for (const [when, change, code] of [
  ["its retry is denied", ["ACL", "SETUSER", "importer", "-eval"], "NOPERM"],
  ["the store is full", ["CONFIG", "SET", "maxmemory", 1], ""],
] as const)
  test(`a batch whose reply is lost is not written again if ${when}`, async (t) => {
    const [admin, user, proxy] = await start(t);
    await user.ask(0, ["SET", "k0", "old"]);
    proxy.begin("hold");
    const settle = t.mock.fn<KeyWrite["settle"]>();
    const inFlight = new InFlightWrites();
    const batches = new WriteBatches(user, inFlight);
    for (const key of ["k0", "k1"].map((name) => Buffer.from(name)))
      batches.add(0, { command: "SET", key, value: key, deadline: 0, settle });
    await until(async () => (await admin.size(0)) === 2);
    await admin.ask(0, ["SET", "k0", "newer"]);
    await admin.ask(0, change);
    proxy.begin("kill");
    proxy.begin("none");
    if (code === "") await inFlight.end();
    else
      await assert.rejects(
        inFlight.end(),
        (error) => isUnknownOutcome(error) && String(error).includes(code),
      );
    const results = settle.mock.calls.map((call) => call.arguments[0]);
    assert.deepEqual(results, code === "" ? [true, true] : []);
    assert.equal(String(await admin.ask(0, ["GET", "k0"])), "newer");
  });
