import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { TurnClock } from "../../../test/support/server/turn-clock.ts";
import { Engine } from "../../engine/engine.ts";
import { engineVersionMax } from "../../engine/version.ts";
import type { Net } from "../../platform/net/net.ts";
import { LATER } from "../../replica/contract.ts";
import { MemoryReplica } from "../../replica/memory.ts";

/** A member that has replayed a policy that evicts. Its reads wait for `answerRead`, and its writes are never applied. */
function restartedMember(leads: boolean, members: number) {
  const clock = new TurnClock();
  const engine = new Engine([1, 2]);
  const replica = new MemoryReplica(engine, clock);
  const status = {
    leaderId: "n1",
    configuration: { members: Array.from({ length: members }, () => ({ isVoter: true })) },
  };
  Object.assign(replica, { leads, status, persistence: {} });
  const reads: ((error: string) => void)[] = [];
  Object.assign(replica, { barrier: (_: unknown, done: (error: string) => void) => reads.push(done) });
  replica.submit = () => LATER;
  const { evictor, replicatedSettings } = makeServer(
    { replica, clock, net: {} as Net },
    { maxmemoryBytes: 1 << 30 },
  );
  const storePolicy = (policy: string): void =>
    engine.settings.set(new Map([["maxmemory-policy", policy]]), 1, false);
  const answerRead = async (error = ""): Promise<void> => {
    replicatedSettings.tick();
    reads.shift()!(error);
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
