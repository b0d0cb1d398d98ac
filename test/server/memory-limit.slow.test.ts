import assert from "node:assert/strict";
import { test } from "node:test";
import { commands } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { Conversation, late, local, type MakeReplica } from "../support/server/conversation.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

/** What is refused while memory is over `maxmemory`, and what is not. */
const oom = "-OOM command not allowed when used memory > 'maxmemory'.";
const discarded = `-EXECABORT Transaction discarded because of: ${oom.slice(1)}`;
const broken = "-EXECABORT Transaction discarded because of previous errors.";

/** One client's commands. `full` and `roomy` stand for another client changing maxmemory meanwhile. */
type Said = "full" | "roomy" | readonly [line: string, reply: unknown];

const conversations: Readonly<Record<string, readonly Said[]>> = {
  "growth is refused; reads and deletes are not": [
    "full",
    ["SET k 2", oom],
    ["APPEND k 2", oom],
    ["GET k", "1"],
    ["DEL k", 1],
    ["EXPIRE k 1", 0],
    ["FLUSHALL", "OK"],
    ["COPY k l", oom],
    ["WATCH k", "OK"],
    ["UNWATCH", "OK"],
  ],
  "EXEC with a command that may grow is refused, and the transaction is over": [
    ["MULTI", "OK"],
    ["GET k", "QUEUED"],
    ["SET k 2", "QUEUED"],
    "full",
    ["EXEC", discarded],
    ["GET k", "1"],
    ["EXEC", "-ERR EXEC without MULTI"],
  ],
  "fields can get a TTL": [
    ["HSET h a 1", 1],
    "full",
    ["HEXPIRE h 100 FIELDS 1 a", [1]],
    ["EVAL return(redis.call('hpexpire','h',0,'fields',1,'a')) 0", [2]],
  ],
  "EXEC of reads and deletes is executed": [
    ["MULTI", "OK"],
    ["GET k", "QUEUED"],
    ["DEL k", "QUEUED"],
    "full",
    ["EXEC", ["1", 1]],
  ],
  "EXEC is executed once memory is available again": [
    ["MULTI", "OK"],
    ["SET k 2", "QUEUED"],
    "full",
    "roomy",
    ["EXEC", ["OK"]],
  ],
  "only commands that may grow are refused in a transaction": [
    ["MULTI", "OK"],
    "full",
    ["GET k", "QUEUED"],
    ["DEL k", "QUEUED"],
    ["EXEC", ["1", 1]],
    ["MULTI", "OK"],
    ["EVAL return(redis.pcall('set','k',2).err) 0", "QUEUED"],
    ["EXEC", [oom.slice(1)]],
    ["MULTI", "OK"],
    ["SET k 2", oom],
    ["NO_SUCH x", "-ERR unknown command 'NO_SUCH', with args beginning with: 'x' "],
    ["GET", "-ERR wrong number of arguments for 'get' command"],
    "roomy",
    ["GET k", "QUEUED"],
    ["EXEC", broken],
  ],
  "a transaction begins, and can be given up": [
    "full",
    ["MULTI", "OK"],
    ["DISCARD", "OK"],
    ["MULTI", "OK"],
    ["RESET", "RESET"],
    ["MULTI", "OK"],
    ["EXEC", []],
  ],
  "commands queued after an error do not count, but those queued before it do": [
    ["MULTI", "OK"],
    ["NO_SUCH x", "-ERR unknown command 'NO_SUCH', with args beginning with: 'x' "],
    ["SET k 2", "QUEUED"],
    "full",
    ["EXEC", broken],
    "roomy",
    ["MULTI", "OK"],
    ["SET k 2", "QUEUED"],
    ["NO_SUCH x", "-ERR unknown command 'NO_SUCH', with args beginning with: 'x' "],
    "full",
    ["EXEC", discarded],
  ],
};

async function hold(port: number): Promise<void> {
  using other = await RawClient.connect(port);
  const setLimit = (bytes: string): Promise<unknown> => other.call("CONFIG", "SET", "maxmemory", bytes);
  for (const [what, saids] of Object.entries(conversations)) {
    using client = await RawClient.connect(port);
    await client.call("SET", "k", "1");
    for (const said of saids) {
      if (typeof said === "string") {
        assert.equal(await setLimit(said === "full" ? "1" : "0"), "OK");
      } else {
        assert.deepEqual(await client.call(...said[0].split(" ")), said[1], `${what}: ${said[0]}`);
      }
    }
    await setLimit("0");
    await other.call("FLUSHALL");
  }
}

test("Redis itself gives these replies over maxmemory", redis8, async () => {
  await using server = await startRedis8();
  await hold(server.port);
});

for (const [name, makeReplica] of [
  ["", local],
  [" (late replica)", late(2)],
] as const) {
  test(`over maxmemory the replies match Redis${name}`, async () => {
    await using live = await LiveServer.start({}, makeReplica);
    // The limit applies to the store's memory, and an empty store uses none.
    live.server.stats.emptyProcessBytes = 1_000_000;
    await hold(live.port);
  });
}

/** The same object, with some of its properties changed. */
function changed<T extends object>(original: T, changes: Partial<T>): T {
  return new Proxy(original, {
    get(target, name) {
      if (name in changes) return Reflect.get(changes, name);
      const found: unknown = Reflect.get(target, name, target);
      return typeof found === "function" ? found.bind(target) : found;
    },
    set: (target, name, value) => Reflect.set(target, name, value, target),
  });
}

test("a replica without free space refuses commands that may grow, whatever maxmemory is", async () => {
  await using live = await LiveServer.start({}, (replica) =>
    changed(replica, { store: changed(replica.store, { isFull: true }) }),
  );
  using client = await RawClient.connect(live.port);
  assert.equal(await client.call("SET", "k", "1"), oom);
  assert.deepEqual([await client.call("GET", "k"), await client.call("DEL", "k")], [null, 0]);
  await client.call("MULTI");
  assert.equal(await client.call("SET", "k", "1"), oom);
  assert.equal(await client.call("EXEC"), broken);
});

test("every command that may grow is refused, and no other", async () => {
  await using live = await LiveServer.start({ maxmemoryBytes: 1 });
  live.server.stats.emptyProcessBytes = 1_000_000;
  for (const { name, fullName, arity, denyOom, route, children, isInternal } of commands) {
    if (route === "local" || children.length > 0 || isInternal) continue;
    using client = await RawClient.connect(live.port);
    // Another etcd database would exempt the following etcd commands from maxmemory.
    const filler = fullName === "etcd|database" ? "0" : "1";
    const words = [...fullName.split("|"), ...Array<string>(10).fill(filler)].slice(0, Math.abs(arity));
    assert.equal((await client.call(...words)) === oom, denyOom, name);
  }
});

/** A conversation that counts how often memory usage is computed. */
async function counted(maxmemoryBytes: number): Promise<{ conversation: Conversation; looks: () => number }> {
  let looks = 0;
  const counting: MakeReplica = (replica) => {
    const store = new Proxy(replica.store, {
      get(target, name) {
        if (name === "residentBytes") looks++;
        const found: unknown = Reflect.get(target, name, target);
        return typeof found === "function" ? found.bind(target) : found;
      },
      set: (target, name, value) => Reflect.set(target, name, value, target),
    });
    return changed(replica, { store });
  };
  const conversation = new Conversation(counting, "calm", { maxmemoryBytes });
  await conversation.open(1);
  return { conversation, looks: () => looks };
}

const sets = (count: number, bytes: number): Buffer =>
  Buffer.concat(
    Array.from({ length: count }, (_, i) => encodeRequest(["SET", `key:${i}`, "v".repeat(bytes)])),
  );

test("far from the limit, memory usage is not computed for each write", async () => {
  const { conversation, looks } = await counted(1_000_000_000);
  const before = looks();
  conversation.take({ client: 0, sends: sets(1_000, 10) });
  assert.equal(conversation.server.replica.store.keyspace(0).keys, 1_000);
  assert.ok(looks() - before < 10, `${looks() - before} looks for 1,000 writes`);
});

/** The most that one record slot or one piece of the index adds at once. */
const graceBytes = 70_000;

for (const bytes of [1, 100, 5_000, 40_000]) {
  test(`pipelined writes of ${bytes} bytes stop at the limit`, async () => {
    const limit = 3_000_000;
    const { conversation } = await counted(limit);
    const { server } = conversation;
    conversation.take({ client: 0, sends: sets(Math.ceil(6_000_000 / (bytes + 40)), bytes) });
    assert.match(conversation.seen()[0]!.received, /-OOM /);
    const used = server.usedBytes();
    assert.ok(used > limit - graceBytes, `${used} bytes used: too few`);
    assert.ok(used <= limit + graceBytes, `${used} bytes used: too many`);
  });
}

test("short commands that take much memory do not pass the limit by more than one of them", async () => {
  const limit = 3_000_000;
  for (const command of ["SETRANGE", "COPY", "APPEND"]) {
    const { conversation } = await counted(limit);
    const big = 900_000;
    conversation.take({ client: 0, sends: encodeRequest(["SET", "k", "v".repeat(big)]) });
    const flood = Array.from({ length: 50 }, (_, i) => {
      if (command === "COPY") return ["COPY", "k", `k${i}`];
      return command === "SETRANGE"
        ? ["SETRANGE", `k${i}`, String(big), "x"]
        : ["APPEND", "k", "x".repeat(600)];
    });
    conversation.take({ client: 0, sends: Buffer.concat(flood.map((words) => encodeRequest(words))) });
    const used = conversation.server.usedBytes();
    assert.ok(used < limit + 2 * big, `${used} bytes used by ${command}`);
  }
});

test("a lowered limit applies to the next command in the same event loop iteration", async () => {
  const { conversation } = await counted(1_000_000_000);
  const lines = [
    ["SET", "a", "1"],
    ["CONFIG", "SET", "maxmemory", "1"],
    ["SET", "b", "1"],
  ];
  conversation.take({ client: 0, sends: Buffer.concat(lines.map((words) => encodeRequest(words))) });
  assert.equal(conversation.seen()[0]!.received, `+OK\r\n+OK\r\n${oom}\r\n`);
});
