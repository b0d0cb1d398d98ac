import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { commands } from "../../src/protocol/commands/table.ts";
import { call } from "../../src/replica/caller.ts";
import type { Replica, Request } from "../../src/replica/contract.ts";
import type { WaitingClients } from "../../src/replica/waiting/waiting-clients.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

// The key is in shard 1. Clients of n1.1 reach it directly, and those of n1 through a link.
const [key] = keysInSlots(13_000, 16_383) as [string];
const push = `RPUSH ${key} job`;
const add = `ZADD ${key} 1 job`;
const append = `XADD ${key} * f job`;
/** For each blocking command, its arguments and the write that serves it. */
const examples: Readonly<Record<string, readonly [args: string, write: string]>> = {
  blpop: [`${key} 0`, push],
  brpop: [`${key} 600`, push],
  blmove: [`${key} {${key}}to LEFT RIGHT 0`, push],
  brpoplpush: [`${key} {${key}}to 0`, push],
  blmpop: [`600 1 ${key} LEFT`, push],
  bzpopmin: [`${key} 0`, add],
  bzpopmax: [`${key} 0`, add],
  bzmpop: [`0 1 ${key} MIN`, add],
  xread: [`BLOCK 0 STREAMS ${key} $`, append],
  xreadgroup: [`GROUP g c BLOCK 600000 STREAMS ${key} >`, append],
};

const writeTimeoutMs = 4_000;

let cluster: ShardedCluster;
let replica: Replica;
let ticket = 1;
before(async () => {
  cluster = await ShardedCluster.start(3, { "write-timeout": String(writeTimeoutMs) });
  await cluster.split(0);
  replica = cluster.nodes.get("n1.1")!.replica;
});
after(() => cluster[Symbol.asyncDispose]());

/** Submits the entries that freeze the key's slot. */
function freeze(): Promise<unknown> {
  const parent = cluster.nodes.get("n1.1")!.shards!.map[1];
  const child = { shard: 2, first: 12_288, ticket: ++ticket, members: [] };
  const plan = JSON.stringify({ founders: [{ id: "absent", about: "" }], parent, child });
  void call(replica, ["KVORUM", "SHARD", "PREPARE", ticket, 2, child.first]);
  return call(replica, ["KVORUM", "SHARD", "FREEZE", ticket, plan]);
}

function cancel(): Promise<unknown> {
  return call(replica, ["KVORUM", "SHARD", "CANCEL", ticket]);
}

/** Puts a freeze into the log between the routing of the next such command and its entry. */
function freezeBefore(t: TestContext, fullName: string): Promise<unknown> {
  const submit = replica.submit.bind(replica);
  return new Promise((resolve) => {
    const { mock } = t.mock.method(replica, "submit", (request: Request) => {
      if (request.command.fullName === fullName) {
        mock.restore();
        resolve(freeze());
      }
      return submit(request);
    });
  });
}

/** Waits until the INFO of shard 1 contains a text. Fails if `reply` arrives first. */
async function untilInfoHas(text: string, reply: Promise<unknown>): Promise<void> {
  using client = await cluster.client("n1.1");
  await Promise.race([
    until(async () => String(await client.call("INFO", "clients", "errorstats")).includes(text)),
    reply.then((early) => assert.fail(`the command ended with ${early}`)),
  ]);
}

/** Waits until the replica of shard 1 has a waiter. Fails if `reply` arrives first. */
async function untilBlocked(t: TestContext, reply: Promise<unknown>): Promise<void> {
  const { mock } = t.mock.method(replica.waiting as WaitingClients, "begun");
  await Promise.race([
    until(() => mock.callCount() > 0),
    reply.then((early) => assert.fail(`the command ended with ${early}`)),
  ]);
  mock.restore();
}

for (const id of ["n1.1", "n1"])
  for (const mode of ["plain", "with a write quorum", "numbered"])
    test(`each blocking command at ${id}, ${mode}, outlasts a freeze before or after it blocks`, async (t) => {
      using client = await cluster.client(id);
      // A write quorum makes the replica buffer the replies.
      if (mode === "with a write quorum") assert.equal(await client.call("CONSISTENCY", "WRITE", 3), "OK");
      const session = String(await client.call("SESSION", "OPEN", 600_000));
      let sequence = 0;
      for (const { name, isWrite } of commands.filter(({ waits }) => waits))
        for (const isFrozenFirst of [true, false]) {
          const [args, write] = examples[name]!;
          await call(replica, ["DEL", key]);
          if (write === append) await call(replica, ["XGROUP", "CREATE", key, "g", "$", "MKSTREAM"]);
          const prefix =
            mode === "numbered" && isWrite ? ["SESSION", "ID", session, ++sequence, sequence] : [];
          const frozen = isFrozenFirst ? freezeBefore(t, prefix.length > 0 ? "session|id" : name) : undefined;
          const replies = client.pipeline([
            ["SET", `{${key}}earlier`, 1],
            [...prefix, name, ...args.split(" ")],
            ["PING"],
          ]);
          await (frozen ?? untilBlocked(t, replies).then(freeze));
          await Promise.all([untilBlocked(t, replies), cancel()]);
          await call(replica, write.split(" "));
          assert.match(String(await replies), /^OK,.*job.*,PONG$/, name);
        }
    });

test("each forwarded blocking command is served before its key is deleted, also if a freeze follows", async (t) => {
  using client = await cluster.client("n1");
  for (const [name, [args, write]] of Object.entries(examples))
    for (const freezes of [false, true]) {
      await call(replica, ["DEL", key]);
      if (write === append) await call(replica, ["XGROUP", "CREATE", key, "g", "$", "MKSTREAM"]);
      const reply = client.call(name, ...args.split(" "));
      await untilBlocked(t, reply);
      void call(replica, write.split(" "));
      void call(replica, ["DEL", key]);
      if (freezes) await freeze().then(cancel);
      assert.match(String(await reply), /job/, name);
    }
});

test("a forwarded write with a long argument is sent again after a freeze", async (t) => {
  using client = await cluster.client("n1");
  using admin = await cluster.client("n1.1");
  await admin.pipeline([
    ["DEL", key],
    ["CONFIG", "RESETSTAT"],
  ]);
  const value = Buffer.alloc(limits.wholeArgumentBytesMax + 1);
  void freezeBefore(t, "append");
  const reply = client.call("APPEND", key, value);
  await untilInfoHas("errorstat_TRYAGAIN", reply).finally(cancel);
  assert.equal(await reply, value.length);
});

test("an XREAD with $ keeps its position if a freeze precedes its resubmission", async (t) => {
  using client = await cluster.client("n1.1");
  await client.call("DEL", key);
  const reply = client.call("XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", key, "$");
  await untilBlocked(t, reply);
  // The member seems to be down, so its waiters are removed and it submits them again.
  void call(replica, ["KVORUM", "PRESENT", "n2.1"]);
  void call(replica, ["XADD", key, "1-0", "f", "first"]);
  await freeze();
  await call(replica, ["DEL", ...keysInSlots(9000, 12_000)]);
  await cancel();
  assert.deepEqual(await reply, [[key, [["1-0", ["f", "first"]]]]]);
});

test("a blocked command outlasts freezes that are further apart than the write timeout", async (t) => {
  using client = await cluster.client("n1");
  using admin = await cluster.client("n1");
  await admin.call("DEL", key);
  const reply = client.call("BLPOP", key, 0);
  await untilBlocked(t, reply);
  await Promise.all([untilBlocked(t, reply), freeze(), cancel()]);
  assert.equal(await admin.call("BLPOP", "absent", writeTimeoutMs / 1000 + 0.5), null);
  await Promise.all([untilBlocked(t, reply), freeze(), cancel()]);
  await call(replica, push.split(" "));
  assert.deepEqual(await reply, [key, "job"]);
});

test("after a lost link, an XREAD skips no entry, even with the ID $", async (t) => {
  using client = await cluster.client("n1");
  using admin = await cluster.client("n1.1");
  for (const id of ["0", "$"]) {
    await admin.call("DEL", key);
    const reply = client.call("XREAD", "BLOCK", 30_000, "STREAMS", key, id);
    await untilBlocked(t, reply);
    await admin.pipeline([["CLIENT", "KILL", "TYPE", "normal"], append.split(" ")]);
    assert.match(String(await reply), /job/);
  }
});
