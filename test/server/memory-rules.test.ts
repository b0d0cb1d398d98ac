import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../sim/checkers/census.ts";
import { requestGrowth } from "../../src/engine/executor/write-memory.ts";
import { commandOf } from "../../src/protocol/commands/table.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { encodeCall } from "../../src/replica/caller.ts";
import { LATER, type Origin, type Request } from "../../src/replica/contract.ts";
import { loading } from "../../src/replica/errors.ts";
import { Conversation, local } from "../support/server/conversation.ts";

/** The thresholds around maxmemory, at a server whose measurements the test sets. */

const limit = 20_000_000;
/** The memory of deleted data may exceed the limit by this much. */
const unreleased = 8 * 2 ** 20;

/** `usage.excess` is the distance of the current data from the limit. `send` returns the start of the last reply. */
async function start(excess: number, kind: "configured" | "default" | "cache" = "configured") {
  const maxmemoryPolicy = kind === "cache" ? "allkeys-random" : "noeviction";
  const conversation = new Conversation(local, "calm", { maxmemoryBytes: limit, maxmemoryPolicy });
  await conversation.open(1);
  const { server, clients, clock } = conversation;
  const { budget, settings, replica } = server;
  Object.assign(settings, { memoryBytes: 2 ** 28, isMaxmemoryDefault: kind === "default" });
  const usage = { excess, looseBytes: 0 };
  const measure = budget.measure.bind(budget);
  budget.measure = (hasDefragmented) => ({
    ...measure(hasDefragmented),
    ...{
      baselineBytes: 0,
      storeBytes: limit + usage.excess + usage.looseBytes,
      looseBytes: usage.looseBytes,
    },
  });
  const send = (pipeline: string): string => {
    const requests = pipeline.split("; ").map((line) => encodeRequest(line.split(" ")));
    conversation.take({ client: 0, sends: Buffer.concat(requests) });
    return String(Buffer.concat(clients[0]!.replies.splice(0)))
      .replace(/^(\+\w+\r\n)+(?=.)/, "")
      .slice(0, 4)
      .trim();
  };
  return { server, clock, budget, replica, eviction: replica.store.eviction, usage, send };
}

test("a write waits for 1,000 steps of defragmentation, and one more for each 128 bytes of excess", async () => {
  const { budget, replica, eviction, usage } = await start(-100);
  const reclaim = (freedBytes: number | undefined, needed?: "headroomBytes"): string => {
    let steps = 0;
    usage.looseBytes = unreleased - usage.excess + 1_280;
    eviction.compact = () => {
      steps++;
      usage.looseBytes -= freedBytes ?? 0;
      return freedBytes !== undefined;
    };
    return `${budget.reclaim(needed).level} after ${steps}`;
  };
  assert.deepEqual(
    [reclaim(0), reclaim(640), reclaim(undefined)],
    ["tight after 1010", "tight after 2", "full after 1"],
  );
  assert.equal(eviction.isTight, true);
  usage.excess = 1;
  assert.deepEqual([reclaim(640, "headroomBytes"), reclaim(640)], ["full after 2", "full after 1010"]);
  Object.assign(replica, { unavailability: loading });
  assert.equal(reclaim(640), "full after 0");
});

test("a default limit is exhausted above its margin, which includes the excess of a member that is catching up", async () => {
  const { budget, replica, usage } = await start(0, "default");
  const isExhausted = (excess: number, changes: object = {}): boolean => {
    usage.excess = excess;
    Object.assign(replica, { isCatchingUp: false, unavailability: undefined }, changes);
    budget.tick();
    return budget.wasExhausted;
  };
  for (const changes of [{ isCatchingUp: true }, { unavailability: loading }]) {
    assert.deepEqual(
      [0, 2_500_000, 2_500_001].map((excess) => isExhausted(excess)),
      [false, false, true],
    );
    assert.equal(isExhausted(4e6, changes), false);
    assert.deepEqual(
      [4e6, 4_625_000, 4_625_001].map((excess) => isExhausted(excess)),
      [false, false, true],
    );
  }
});

test("deleted data is released sooner from 90 % of the limit until 50 %, and faster if it is urgent", async () => {
  const { server, clock, budget, eviction, usage } = await start(0);
  const counts = { tidy: 0, dropSpares: 0, collectGarbage: 0 };
  for (const name of ["tidy", "dropSpares", "collectGarbage"] as const)
    eviction[name] = () => ++counts[name] > 0;
  const pressures = [90, 91, 51, 50, 101, 102].map((percent) => {
    usage.excess = (limit * (percent - 100)) / 100;
    budget.updatePressure();
    return `${eviction.isTight} ${counts.dropSpares}`;
  });
  assert.deepEqual(pressures, ["false 0", "true 0", "true 0", "false 0", "true 0", "true 1"]);
  server.settings.update({ maxmemoryBytes: 0 });
  assert.equal(eviction.isTight, false);
  server.settings.update({ maxmemoryBytes: limit });
  for (const [isUrgent, msPerStep, steps] of [
    [false, 0, 200],
    [false, 1, 2],
    [true, 0, 2_400],
    [true, 1, 24],
  ] as const) {
    [counts.tidy, counts.dropSpares, clock.msPerLook] = [0, 0, msPerStep];
    server.releaser.tick(isUrgent);
    assert.deepEqual([counts.tidy, counts.dropSpares], [steps, isUrgent ? steps : 0]);
  }
  server.releaser.collectGarbage();
  assert.equal(counts.collectGarbage, 100);
});

test("a new maxmemory changes the urgency of releasing deleted data before the next tick", async () => {
  const { server, eviction } = await start(-0.6 * limit);
  assert.equal(eviction.isTight, false);
  server.settings.maxmemoryBytes = 0.4 * limit;
  server.evictor.reconfigure();
  assert.equal(eviction.isTight, true);
});

test("pending writes may reserve a member's share of the free memory, and a refused write does not wait", async () => {
  const args = encodeCall(["SET", "k", "v"]);
  for (const [excess, kind, mayDrain, members, share] of [
    [-4e6, "configured", false, 1, 2e6],
    [-4e6, "configured", false, 2, 1e6],
    [0, "configured", false, 1, 20_000],
    [1, "configured", false, 1, undefined],
    [1, "configured", true, 1, 20_000],
    [1, "cache", false, 1, 200_000],
    [1, "default", false, 1, 20_000],
    [3e6, "default", false, 1, undefined],
  ] as const) {
    const { server, replica, send } = await start(excess, kind);
    const { reservations } = server.memory.total;
    Object.assign(replica, {
      afterPendingWrites: () => true,
      status: { configuration: { members: Array(members) } },
    });
    reservations.tick();
    const waits = [share ?? limit, 1].map((bytes) => {
      reservations.growth.add = () => bytes - (kind === "cache" ? 0 : requestGrowth(args));
      reservations.add({ command: commandOf(args), args, db: 0 } as Request);
      return reservations.areExhausted(mayDrain);
    });
    assert.deepEqual(waits, [false, share !== undefined], `${excess} ${kind} ${mayDrain} ${members}`);
    assert.equal(send("SET k 1"), share === undefined ? "-OOM" : "");
  }
});

const finish = (commands: string): string => `MULTI; XACK s g 1-1; IF s VERSION = 0; ${commands}; EXEC`;

test("a write waits for a snapshot only if that keeps the missing memory, and unless it finishes a job", async () => {
  for (const [excess, isSaving, pipeline, reply] of [
    [0, true, "SET k 1", ""],
    [0, true, "DEL k", ":0"],
    [0, true, finish("INCR n"), "*3"],
    [0, false, "SET k 1", "-OOM"],
    [1, true, "SET k 1", "-OOM"],
    [-1, true, "SET k 1", "+OK"],
  ] as const) {
    const { server, replica, usage, send } = await start(excess);
    usage.looseBytes = unreleased + 1;
    let calls = 0;
    Object.assign(replica, { persistence: { isSaving, save: () => new Promise(() => calls++) } });
    assert.equal(send(pipeline), reply, `${excess} ${isSaving} ${pipeline}`);
    const waits = excess === 0 && isSaving;
    assert.deepEqual([server.memory.total.reservations.needsSnapshotMemory(), calls], [waits, Number(waits)]);
  }
});

test("jobs may grow a full store by their margin above its lowest excess since it became full", async () => {
  const { server, usage, send } = await start(0);
  const fits = (excess: number): boolean => {
    usage.excess = excess;
    return send(finish("COPY a b")) === "*3";
  };
  assert.deepEqual([9e6, 9_625_000, 9_625_001, 1, 625_002].map(fits), [true, true, false, true, false]);
  assert.deepEqual([0, 9e6, 1e7].map(fits), [true, true, false]);
  server.settings.maxmemoryBytes++;
  assert.equal(fits(1e7), true);
  server.settings.useDefaultMaxmemory(limit);
  assert.deepEqual([2_500_000, 2_500_001].map(fits), [true, false]);
  assert.equal(send("MULTI; XACK s g 1-1; IF s VERSION = 0; LEASE GRANT 1000"), "-OOM");
});

test("while other writes fill the store, jobs count with their requests, except for overwrites", async () => {
  const value = "x".repeat(250_000);
  for (const [command, accepted] of [
    [`SET k$ ${value}`, 3],
    [`RPUSH k ${value}`, 3],
    [`MSET k ${value}`, 3],
    [`SET ${"k".repeat(257)} ${value}`, 3],
    [`SET ${"k".repeat(256)} ${value}`, 5],
  ] as const) {
    const { usage, send } = await start(0);
    const fits = (commands: string): boolean => {
      usage.excess += 1e6;
      return send(finish(commands)) === "*3";
    };
    assert.equal(
      [..."12345"].filter((i) => fits(command.replace("$", i))).length,
      accepted,
      command.slice(0, 9),
    );
  }
});

/** A cache whose commands stay in flight. `submitted` returns them since its last call, with the bytes of each eviction. */
async function startCache(excess: number, leads: boolean) {
  const scene = await start(excess, "cache");
  const { server, clock, replica, eviction } = scene;
  const [commands, origins]: [string[], Origin[]] = [[], []];
  Object.assign(replica, { leads });
  server.memory.leader.evicts = () => true;
  server.memory.reconfigure();
  eviction.choose = (bytes) => [
    { db: 0, isVolatile: false, keys: [Buffer.from(String(bytes))], ids: [], bytes },
  ];
  replica.submit = ({ args, origin }) => {
    commands.push(args.is(1, "evict") ? `${args.text(2)} ${args.text(3)}` : args.text(1));
    origins.push(origin);
    return LATER;
  };
  const submitted = (): string => {
    clock.run(() => false);
    return commands.splice(0).join();
  };
  const answer = (): void => {
    for (const origin of origins.splice(0)) {
      origin.out.ok();
      origin.answered();
    }
  };
  return { ...scene, evictor: server.evictor, submitted, answer };
}

// The window is 100,000 bytes, and each step evicts a quarter of it in advance.
for (const [excess, leads, atTick, atWrite, afterGrowth] of [
  [0, true, "", "", ""],
  [1_000, true, "ALLKEYS 26000", "ALLKEYS 26000", "ALLKEYS 26000"],
  [500_000, true, "ALLKEYS 100000", "ALLKEYS 100000", "ALLKEYS 100000"],
  [500_000, false, "", "ALLKEYS 100000", "ALLKEYS 100000"],
] as const)
  test(`a ${leads ? "leader" : "follower"} evicts at most one window at a time for an excess of ${excess}`, async () => {
    const { evictor, usage, submitted, answer } = await startCache(excess, leads);
    const settle = (expected: string): void => {
      assert.equal(submitted(), expected);
      usage.excess = -1e6;
      answer();
      assert.deepEqual([submitted(), evictor.isEvictingAfterGrowth], ["", false]);
      evictor.tick();
    };
    evictor.beforeReplies();
    assert.equal(submitted(), "");
    evictor.tick();
    settle(atTick);
    usage.excess = excess;
    evictor.admits(10, true);
    assert.equal(evictor.isEvictingAfterGrowth, false);
    settle(atWrite);
    evictor.admits(10, false);
    usage.excess = excess;
    for (const _ of [1, 2]) evictor.beforeReplies();
    assert.equal(evictor.isEvictingAfterGrowth, excess > 0);
    settle(afterGrowth);
  });

test("the estimates for pending writes start again once those are applied", async () => {
  const { server, replica } = await start(-1e6);
  const { reservations } = server.memory.total;
  let onApplied = (_areApplied: boolean): void => {};
  replica.afterPendingWrites = (task) => {
    onApplied = task;
    return true;
  };
  const isExhaustedBy = (...words: string[]): boolean => {
    const args = encodeCall(words);
    reservations.add({ command: commandOf(args), args, db: 0 } as Request);
    return reservations.areExhausted();
  };
  assert.equal(isExhaustedBy("SETRANGE", "large", "5000000", "v"), true);
  onApplied(true);
  assert.equal(isExhaustedBy("COPY", "missing", "copy"), false);
});

test("a cache marks its pending writes at half a window, and refuses a write only if nothing can be evicted", async () => {
  const { evictor, eviction, budget, usage, submitted, answer } = await startCache(-1e6, true);
  const admit = (bytes: number): string => {
    const isAdmitted = evictor.admits(bytes - 16, true);
    evictor.endRequest(false);
    return `${isAdmitted} ${submitted()}`;
  };
  assert.deepEqual([admit(50_000), admit(20), evictor.isBehind], ["true ", "true used", false]);
  usage.excess = 1;
  assert.equal(admit(30_000), "true ALLKEYS 75021");
  eviction.choose = () => [];
  eviction.isExhausted = true;
  usage.excess = 1e6;
  assert.equal(admit(60_000).split(" ")[0], "true");
  answer();
  const { measure } = budget;
  budget.measure = () => ({ ...measure(), historyBytes: 3e6, storeBytes: limit + 4e6 });
  budget.overdueChanges = () => [{ db: 0, revision: 1 }];
  assert.equal(admit(60_000).slice(0, 12), "false forget");
});

test("a request that is not submitted yet causes no marker, but fills the window and evicts keys", async () => {
  const { evictor, usage, submitted } = await startCache(-1e6, true);
  for (const _ of [1, 2, 3]) {
    for (const _ of [1, 2]) assert.ok(evictor.admits(60_000, true));
    evictor.endRequest(true);
    assert.deepEqual([evictor.isBehind, submitted()], [true, ""]);
  }
  usage.excess = -10_000;
  for (const _ of [1, 2]) assert.ok(evictor.admits(60_000, true));
  evictor.endRequest(true);
  assert.match(submitted(), /^ALLKEYS/);
});

test("a delayed request returns its credit, up to a quarter of the window", async () => {
  const { evictor, usage, submitted } = await startCache(-1e6, true);
  for (const _ of [1, 2]) assert.ok(evictor.admits(60_000, true));
  evictor.endRequest(true);
  assert.equal(submitted(), "");
  usage.excess = 1;
  const evicts = (): boolean => {
    assert.ok(evictor.admits(20_000, true));
    evictor.endRequest(false);
    return submitted() !== "";
  };
  assert.deepEqual([evicts(), evicts()], [false, true]);
});

test("a cache counts the bytes of a request only until it is submitted, queued or refused", async () => {
  const { evictor, send } = await startCache(-1e6, true);
  for (const pipeline of ["MULTI; SET k v", "DISCARD; SET k v"]) {
    send(pipeline);
    const census = takeCensus([evictor]);
    assert.ok(census.has("EvictionQueue.unmarkedBytes"));
    assert.equal(census.get("Evictor.requestBytes"), undefined, pipeline);
  }
});
