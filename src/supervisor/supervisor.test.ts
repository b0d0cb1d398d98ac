import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { clusterId, incarnationOf, MachineDisk } from "../../test/support/machine-disk.ts";
import { SteppedTime } from "../../test/support/stepped-time.ts";
import { readConfig } from "../node/config.ts";
import type { Assignments } from "../peers/actions/machines.ts";
import { silentLogger } from "../platform/logger.ts";
import { systemPlatform } from "../platform/platform.ts";
import { ControllerLink } from "./controller-link.ts";
import type { ChildExit, Launcher } from "./launcher.ts";
import { MachineFiles } from "./machine-files.ts";
import { removedExitCodes } from "./member-config.ts";
import { MachineSupervisor } from "./supervisor.ts";

const ticket = 7;

/**
 * Starts the supervisor of a machine with members of the shards 0 and 1, and a copy for a split in shard 2. The test
 * takes the place of the controller and of the processes.
 */
async function start(t: TestContext, disk = new MachineDisk()) {
  const time = new SteppedTime();
  const files = new MachineFiles(disk, "/data");
  for (const shard of [0, 1, 2]) await disk.addMember(shard);
  await files.prepare(2, ticket);
  const running = new Map<number, (code?: number) => void>();
  /** Changes that the next processes make while they stop. */
  const beforeExit: (() => Promise<void>)[] = [];
  const launcher: Launcher = ({ role: { shard } }) => ({
    pid: 0,
    ended: new Promise<ChildExit>((resolve) =>
      running.set(shard, (code) => running.delete(shard) && resolve({ problem: undefined, code })),
    ),
    async signal() {
      await beforeExit.shift()?.();
      running.get(shard)?.(0);
    },
    resize() {},
  });
  let reply: (assignments: Assignments) => void;
  t.mock.method(ControllerLink.prototype, "report", () => new Promise((resolve) => (reply = resolve)));
  const supervisor = new MachineSupervisor({
    config: readConfig({ flags: { data: "/data", shards: "1" }, environment: {} }).config,
    platform: { ...systemPlatform, disk, clock: time.newClock() },
    launcher,
    containerBytes: Number.POSITIVE_INFINITY,
    logger: silentLogger,
    homeRestart: "always",
  });
  await supervisor.start();
  t.after(() => supervisor.stop());
  return {
    supervisor,
    disk,
    files,
    running,
    beforeExit,
    /** Answers a report, and resolves with the shards that still have their data. */
    async assign(changes: Partial<Assignments> = {}): Promise<number[]> {
      await time.step(1_000, 2);
      reply({ cluster: clusterId, seeds: [], joins: [], canceled: [], ...changes });
      await time.step(0);
      return [0, 1, 2, 3].filter((shard) => disk.hasLog(shard));
    },
  };
}

const [canceled, removed, merged] = [
  { canceled: [ticket] },
  { removed: [incarnationOf(1)] },
  { merged: [1] },
];

for (const [name, assignments, kept] of [
  ["the copy for a canceled split", canceled, [0, 1]],
  ["a removed member", removed, [0, 2]],
  ["a removed member of shard 0, but not its subdirectories", { removed: [incarnationOf(0)] }, [1, 2]],
  ["the member of a merged shard", merged, [0, 2]],
  [
    "nothing for other splits, members and shards",
    { canceled: [8], removed: [incarnationOf(9)], merged: [9] },
    [0, 1, 2],
  ],
  ["nothing for another cluster", { ...canceled, ...removed, ...merged, cluster: "d".repeat(32) }, [0, 1, 2]],
] as const)
  test(`a supervisor stops and erases ${name}`, async (t) => {
    const { assign, running } = await start(t);
    assert.deepEqual([await assign(assignments), [...running.keys()]], [kept, kept]);
  });

test("a member is restarted instead if its directory has changed while it stopped", async (t) => {
  const { assign, beforeExit, disk, files, running } = await start(t);
  for (const [assignments, change] of [
    [canceled, () => files.prepare(2, undefined)],
    [removed, () => disk.addMember(1, { incarnation: incarnationOf(9) })],
    [
      { removed: [incarnationOf(2)] },
      async () => disk.put("/data/shard-2/identity.json", Buffer.from("damaged")),
    ],
  ] as const) {
    beforeExit.push(change);
    assert.deepEqual([await assign(assignments), running.size], [[0, 1, 2], 3]);
  }
});

test("a member whose join is withdrawn is erased, unless it has joined meanwhile", async (t) => {
  const { assign, beforeExit, disk } = await start(t);
  const join = { shard: 3, peer: "n2:1", wantsVote: true };
  for (const kept of [
    [0, 1, 2],
    [0, 1, 2, 3],
  ]) {
    await assign({ joins: [join] });
    await disk.addMember(3, { isUnbound: true });
    assert.deepEqual(await assign({ joins: [{ ...join, peer: "n3:1" }] }), [0, 1, 2, 3]);
    if (kept.includes(3)) beforeExit.push(() => disk.addMember(3));
    assert.deepEqual(await assign(), kept);
  }
});

test("a machine without data awaits assignments until they are complete for the first time", async (t) => {
  const { assign, supervisor } = await start(t);
  supervisor.awaitsAssignments = true;
  for (const [isPartial, awaits] of [
    [true, true],
    [undefined, false],
    [true, false],
  ] as const) {
    await assign({ isPartial });
    assert.equal(supervisor.awaitsAssignments, awaits);
  }
});

test("an existing directory is not marked as the copy for a split", async (t) => {
  const { assign, disk } = await start(t);
  await disk.addMember(3);
  await assign({ joins: [{ shard: 3, peer: "n2:1", wantsVote: true, split: 8 }] });
  assert.deepEqual(await assign({ canceled: [8] }), [0, 1, 2, 3]);
});

test("only the exit code of a confirmed removal erases a member", async (t) => {
  const { assign, running } = await start(t);
  for (const code of [undefined, 0, 1, removedExitCodes.keep]) {
    running.get(1)!(code);
    assert.deepEqual(await assign(), [0, 1, 2]);
  }
  running.get(2)!(removedExitCodes.erase);
  assert.deepEqual(await assign(), [0, 1]);
});

test("an erasure continues after a disk error and after a restart", async (t) => {
  const disk = new MachineDisk();
  await disk.addMember(3);
  disk.put("/data/shard-3/erasing", Buffer.alloc(0));
  const { assign } = await start(t, disk);
  const { mock } = t.mock.method(disk, "remove", () => Promise.reject(new Error("no access")));
  assert.deepEqual(await assign(removed), [0, 1, 2]);
  mock.restore();
  assert.deepEqual(await assign(), [0, 2]);
});

test("a machine keeps the cluster key after its last member has been erased", async (t) => {
  const disk = new MachineDisk();
  const seeds = ["n2:16379"];
  // Release 0.6.0 has stored only the addresses.
  await new MachineFiles(disk, "/data").saveSeeds(seeds);
  const { assign, files } = await start(t, disk);
  const key = await files.readClusterKey();
  await assign({ seeds });
  for (const shard of [0, 1, 2]) await files.erase(shard);
  assert.ok(key !== undefined && (await files.readClusterKey()) === key);
});
