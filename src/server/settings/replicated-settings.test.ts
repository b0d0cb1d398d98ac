import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { RawClient } from "../../../test/support/server/raw-client.ts";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { until } from "../../../test/support/until.ts";
import { Engine } from "../../engine/engine.ts";
import { engineVersionMax } from "../../engine/version.ts";
import type { Net } from "../../platform/net/net.ts";
import { LATER, type Origin } from "../../replica/contract.ts";
import { MemoryReplica } from "../../replica/memory.ts";

/** A member that has replayed a policy that evicts. Its reads wait for `answerRead`, and its writes are never applied. */
function restartedMember(leads: boolean, members: number) {
  const clock = new TurnClock();
  const engine = new Engine([1, 2]);
  const replica = new MemoryReplica(engine, clock);
  const status = { leaderId: "n1", configuration: { members: Array.from({ length: members }) } };
  Object.assign(replica, { leads, status, persistence: {} });
  const reads: Origin[] = [];
  replica.submit = ({ command, origin }) => {
    if (!command.isWrite) reads.push(origin);
    return LATER;
  };
  const { evictor, replicatedSettings } = makeServer(
    { replica, clock, net: {} as Net },
    { maxmemoryBytes: 1 << 30 },
  );
  const storePolicy = (policy: string): void =>
    engine.settings.set(new Map([["maxmemory-policy", policy]]), 1, false);
  const answerRead = async (error?: string): Promise<void> => {
    replicatedSettings.tick();
    const origin = reads.shift()!;
    if (error === undefined) origin.out.integer(0);
    else origin.out.error(error);
    origin.answered();
    await settle();
  };
  storePolicy("allkeys-lru");
  return { clock, engine, evictor, storePolicy, answerRead };
}

for (const role of ["follower", "leader"])
  test(`a ${role} evicts only once it has caught up, after its start and after a snapshot`, async () => {
    const { clock, engine, evictor, storePolicy, answerRead } = restartedMember(role === "leader", 3);
    assert.equal(evictor.isOn, false);
    await answerRead("CLUSTERDOWN no majority");
    evictor.tick();
    clock.advance(10_000);
    assert.equal(evictor.isOn, false);
    assert.ok(evictor.awaitsLeader, "writes are not refused for the limit meanwhile");
    await answerRead();
    assert.equal(evictor.isOn, true);

    engine.reset();
    engine.beginLoading(1, clock.wallMs(), [], engineVersionMax);
    storePolicy("allkeys-lru");
    assert.equal(evictor.isOn, false);
    await answerRead();
    assert.equal(evictor.isOn, true);
  });

test("a single node evicts as soon as it has replayed its log", () => {
  assert.equal(restartedMember(true, 1).evictor.isOn, true);
});

/** Starts a server whose writes of settings wait until the test commits or fails them. */
async function startWithHeldWrites() {
  const writes: { commit(): void; fail(error: string): void }[] = [];
  const node = await LiveServer.start({}, (replica) => {
    const submit = replica.submit.bind(replica);
    Object.assign(replica, { persistence: {} });
    replica.submit = (request) => {
      if (request.command.fullName !== "kvorum|settings") return submit(request);
      const { origin } = request;
      writes.push({
        commit() {
          submit(request);
          origin.answered();
        },
        fail(error) {
          origin.out.error(error);
          origin.answered();
        },
      });
      return LATER;
    };
    return replica;
  });
  const nextWrite = async () => {
    await until(() => writes.length > 0);
    return writes.shift()!;
  };
  return { node, nextWrite };
}

test("CONFIG SET changes nothing until its write is committed, and reports a failed write", async () => {
  const { node: started, nextWrite } = await startWithHeldWrites();
  await using node = started;
  const { settings } = node.server;
  using client = await RawClient.connect(node.port);
  const set = () => client.call("CONFIG", "SET", "notify-keyspace-events", "Kg", "timeout", "700");

  const failed = set();
  (await nextWrite()).fail("UNKNOWN_OUTCOME in this test");
  assert.equal(await failed, "-UNKNOWN_OUTCOME in this test");
  const succeeded = set();
  const write = await nextWrite();
  assert.deepEqual([settings.notifyClasses, settings.idleMsMax], ["", 0]);
  write.commit();
  assert.equal(await succeeded, "OK");
  assert.deepEqual([settings.notifyClasses, settings.idleMsMax], ["Kg", 700_000]);
});

test("the reply to a transaction with CONFIG SET is sent only if the setting is committed", async () => {
  const { node: started, nextWrite } = await startWithHeldWrites();
  await using node = started;
  using client = await RawClient.connect(node.port);
  const queue = async (classes: string): Promise<void> => {
    await client.call("MULTI");
    await client.call("CONFIG", "SET", "notify-keyspace-events", classes);
    await client.call("CONFIG", "GET", "notify-keyspace-events");
  };

  await queue("Kg");
  const reply = client.call("EXEC");
  (await nextWrite()).commit();
  assert.deepEqual(await reply, ["OK", ["notify-keyspace-events", "gK"]]);

  await queue("Eg");
  const { bytesReceived } = client;
  client.send("*1\r\n$4\r\nEXEC\r\n");
  (await nextWrite()).fail("UNKNOWN_OUTCOME in this test");
  await until(() => client.isClosed || client.bytesReceived > bytesReceived);
  assert.equal(client.bytesReceived, bytesReceived);
});
