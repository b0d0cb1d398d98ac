import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { makeServer } from "../../../test/support/server/make-server.ts";
import { MemoryNet } from "../../../test/support/server/memory-net.ts";
import { memoryReplica, voter } from "../../../test/support/server/virtual-node.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import type { PeerNetwork } from "../../peers/network.ts";
import { type Clock, sleep } from "../../platform/clock.ts";
import type { FileExpiry } from "../../platform/net/certificate-expiry.ts";
import type { DiskSpace } from "../../replica/contract.ts";
import type { ServerContext } from "../../server/context.ts";
import type { Server } from "../../server/server.ts";
import { LocalAlarms } from "./alarms.ts";
import { HealthMonitor } from "./monitor.ts";
import { type Fitness, SlowLeader } from "./slow-leader.ts";
import { Vitals } from "./vitals.ts";
import { type Delay, WriteDelay } from "./write-delay.ts";

const MiB = 2 ** 20;
const term = 5;

/** Supplies the parts of a server that the tests do not vary. Its clock has stopped. */
let idle: Server;
before(() => {
  using clock = new VirtualTime();
  idle = makeServer({ replica: memoryReplica(clock), clock, net: new MemoryNet(clock) }, {});
});
after(() => idle.close());

function overlay<T extends object>(base: T, fields: object): T {
  return new Proxy(base, { get: (_, name) => Reflect.get(name in fields ? fields : base, name) });
}

/** What a member experiences in one period. */
interface Conditions {
  /** The duration of each disk write, in ms. */
  readonly writes?: readonly number[];
  /** How late each timer fires. */
  readonly lateMs?: number;
  readonly cpuShare?: number;
  /** The growth of the client statistics during each wait for a timer. */
  readonly load?: Partial<Machine["stats"]>;
}

/** The leader n1 of three voters and a learner, whose measurements and peers the test controls. */
class Machine implements Disposable {
  readonly time = new VirtualTime();
  readonly log: string[] = [];
  /** The delay of each timer that was started. */
  readonly waits: number[] = [];
  readonly asked: string[] = [];
  readonly transfers: string[] = [];
  readonly stats = { readMs: 0, commandsProcessed: 0, receivedBytes: 0, sentBytes: 0, rejectedClients: 0 };
  readonly replica = {
    leads: true,
    appliedIndex: undefined as number | undefined,
    clockOffsetMs: 0,
    isCatchingUp: false,
    unavailability: undefined as object | undefined,
    status: {
      ...{ id: "n1", leaderId: "n1", term, peers: [] },
      configuration: { members: [...["n1", "n2", "n3"].map(voter), { ...voter("n4"), isVoter: false }] },
    },
    persistence: {
      diskState: "ok",
      diskDelays: { count: 0, sumMs: 0, squareSum: 0 },
      diskSpace: async (): Promise<DiskSpace> => ({ availableBytes: 2 * MiB, neededBytes: MiB }),
    },
    administration: { transferLeadership: async (id: string) => void this.transfers.push(id) },
  };
  /** The replies to the request "fitness". A member without one rejects the request. */
  replies: Record<string, Fitness | "down"> = {};
  expiry: Record<string, FileExpiry> = {};
  readonly server: ServerContext;
  readonly network = {
    isUp: (id: string) => this.replies[id] !== "down",
    addressOf: (id: string) => `${id}:1`,
    engineVersionOf: () => 1,
    needingPreviousSecret: () => undefined,
    ask: async ({ host }: { host: string }) => {
      this.asked.push(host);
      return { answer: this.replies[host] ?? assert.fail("unknown request") };
    },
  } as unknown as PeerNetwork;
  #conditions: Conditions = {};
  #cpuSeconds = 0;

  constructor() {
    const { time, stats } = this;
    const clock: Clock = {
      wallMs: () => time.wallMs(),
      monotonicMs: () => 1e6 + time.monotonicMs(),
      every: (ms, task) => time.every(ms, task),
      nextTurn: (task) => time.nextTurn(task),
      after: (ms, task) => {
        const { lateMs = 0, load = {} } = this.#conditions;
        this.waits.push(ms);
        return time.after(ms + lateMs, () => {
          for (const [name, count] of Object.entries(load)) stats[name as keyof typeof stats] += count;
          task();
        });
      },
    };
    const parts = overlay(idle.parts, {
      logger: { error: (line: string) => this.log.push(line) },
      process: { cpuSeconds: () => ({ user: 0.75 * this.#cpuSeconds, system: 0.25 * this.#cpuSeconds }) },
      tls: { expiry: () => this.expiry },
    });
    const replica = overlay(idle.replica, this.replica);
    this.server = overlay(idle, { clock, parts, replica, stats: overlay(idle.stats, stats) });
  }

  /** Lets one period pass. With `delay`, the event loop is sampled from its start. */
  async pass(conditions: Conditions, delay?: WriteDelay): Promise<void> {
    const { diskDelays } = this.replica.persistence;
    this.#conditions = conditions;
    for (const ms of conditions.writes ?? []) {
      diskDelays.count++;
      diskDelays.sumMs += ms;
      diskDelays.squareSum += ms * ms;
    }
    this.#cpuSeconds += ((conditions.cpuShare ?? 0) * limits.vitalsPeriodMs) / 1_000;
    if (delay !== undefined) {
      this.replica.appliedIndex = (this.replica.appliedIndex ?? 0) + 1;
      delay.stop();
      delay.watch();
    }
    await sleep(this.time, limits.vitalsPeriodMs);
  }

  [Symbol.dispose](): void {
    this.time[Symbol.dispose]();
  }
}

const delayOf = (parts: Partial<Delay>): Delay => ({ diskMs: 0, cpuMs: 0, loadMs: 0, cpuShare: 0, ...parts });
const alarmsOf = (vitals: Vitals): string =>
  vitals
    .alarms()
    .map(({ severity, summary, detail }) => `${severity}: ${summary}. ${detail}`)
    .join("\n");

test("the delay of a write is attributed to the disk, the CPU or the load", async () => {
  using machine = new Machine();
  const delay = new WriteDelay(machine.server);
  const busy = { writes: [1], lateMs: 30 };
  const cases: [Conditions, Partial<Delay>][] = [
    [
      { writes: [10, 30], cpuShare: 0.5 },
      { diskMs: 20, cpuShare: 0.5 },
    ],
    [{ writes: [...Array(99).fill(0), 1_000] }, { diskMs: 100 }],
    [
      { writes: [100], lateMs: 10 },
      { diskMs: 60, cpuMs: 20 },
    ],
    [{ writes: [100], lateMs: 30 }, { cpuMs: 60 }],
    [{ writes: [5], lateMs: -1 }, { diskMs: 5 }],
    [
      { ...busy, load: { readMs: 4, commandsProcessed: 150, receivedBytes: 200_000, sentBytes: 100_000 } },
      { cpuMs: 40, loadMs: 20 },
    ],
    [{ ...busy, load: { readMs: 100 } }, { loadMs: 60 }],
    // CONFIG RESETSTAT lowers the statistics.
    [{ ...busy, load: { readMs: -10 } }, { cpuMs: 60 }],
  ];
  for (const [conditions, expected] of cases) {
    await machine.pass(conditions, delay);
    const rounded = Object.entries(delay.endPeriod()!).map(([name, value]) => [name, +value.toFixed(6)]);
    assert.deepEqual(Object.fromEntries(rounded), delayOf(expected), JSON.stringify(conditions));
  }
});

test("a delay is sustained if the last three periods with disk writes have it", async () => {
  using machine = new Machine();
  const delay = new WriteDelay(machine.server);
  const sustained: number[] = [];
  for (const writes of [[10], [40], [], [30], [], [45], [48], [1]]) {
    await machine.pass({ writes });
    assert.equal(delay.endPeriod()?.diskMs, writes[0]);
    sustained.push(delay.sustainedMs(({ diskMs }) => diskMs));
  }
  assert.deepEqual(sustained, [0, 0, 0, 10, 10, 30, 30, 1]);
});

test("the event loop is sampled only after applied entries or a slow period, at evenly spread times", async () => {
  using machine = new Machine();
  const delay = new WriteDelay(machine.server);
  const all: number[] = [];
  const steps: [appliedIndex: number | undefined, writes: number[], isSampled: boolean][] = [
    [undefined, [], false],
    [1, [], true],
    [1, [limits.slowWriteMs - 1], false],
    [1, [limits.slowWriteMs], false],
    [1, [limits.slowWriteMs], true],
    [2, [1], true],
    [2, [], false],
  ];
  for (const [appliedIndex, writes, isSampled] of steps) {
    machine.replica.appliedIndex = appliedIndex;
    delay.watch();
    await machine.pass({ writes });
    const waits = machine.waits.splice(0);
    const periods = waits.reduce((sum, ms) => sum + ms, 0) / limits.vitalsPeriodMs;
    assert.equal(Math.round(periods), Number(isSampled), `at ${appliedIndex} with ${writes}`);
    all.push(...waits);
    delay.endPeriod();
  }
  assert.deepEqual(
    [Math.min(...all), Math.max(...all)].map((ms) => Math.round(ms / 10)),
    [5, 25],
  );
  assert.equal(new Set(all.map((ms) => Math.floor((ms % 100) / 10))).size, 10);
});

test("a slow disk and a lack of CPU time raise their alarms from the limit on", () => {
  using machine = new Machine();
  const vitals = new Vitals(machine.server);
  for (const [parts, expected] of [
    [{ diskMs: 49, cpuMs: 49, loadMs: 500 }, /^$/],
    [{ diskMs: 50 }, /^warning: the disk is slow\. A log write takes 50 ms.*$/],
    [{ cpuMs: 50, cpuShare: 0.24 }, /^warning: the process lacks CPU time\. A write waits 50 ms.*$/],
    [{ cpuMs: 500, cpuShare: 0.25 }, /^$/],
  ] as const) {
    vitals.writeDelay.periods = Array(limits.slowPeriods).fill(delayOf(parts));
    assert.match(alarmsOf(vitals), expected);
    assert.equal(vitals.cpuDelayMs, parts.cpuShare === 0.25 ? 0 : (parts.cpuMs ?? 0));
  }
});

test("free space is low below the needed size, unless the disk is full or cannot be measured", async () => {
  using machine = new Machine();
  const { persistence } = machine.replica;
  const vitals = new Vitals(machine.server);
  for (const [availableMiB, diskState, expected] of [
    [300, "ok", /^$/],
    [299, "ok", /^warning: .* has 299 MiB available, and should have 300 MiB.*$/],
    [299, "ENOSPC", /^$/],
    [undefined, "ok", /^$/],
  ] as const) {
    persistence.diskState = diskState;
    persistence.diskSpace = async () => ({
      availableBytes: (availableMiB ?? assert.fail("EIO")) * MiB,
      neededBytes: 300 * MiB,
    });
    vitals.measure();
    await sleep(machine.time, 1);
    assert.match(alarmsOf(vitals), expected);
  }
  let calls = 0;
  persistence.diskSpace = () => new Promise(() => calls++);
  for (const _ of [1, 2]) vitals.measure();
  assert.equal(calls, 1, "calls to a disk that hangs must not pile up");
});

test("a large clock offset counts only if a ready member measures it twice in a row", () => {
  using machine = new Machine();
  const vitals = new Vitals(machine.server);
  assert.equal(vitals.clockOffsetMs, 0);
  const steps: [offsetMs: number | "not ready", readingMs: number, alarm?: string][] = [
    [1_001, 0],
    [-1_000, -1_000],
    [-5_000, -1_000],
    [-5_250, -1_000],
    [-5_499, -5_499, "5.5 s behind"],
    ["not ready", -5_499, "5.5 s behind"],
    [-5_400, -5_499, "5.5 s behind"],
    [1_000, 1_000],
    [1_001, 1_001, "1.0 s ahead of"],
    [7, 7],
  ];
  for (const [offsetMs, readingMs, alarm] of steps) {
    machine.replica.isCatchingUp = offsetMs === "not ready";
    machine.replica.clockOffsetMs = offsetMs === "not ready" ? 0 : offsetMs;
    vitals.measure();
    const [, text] = /^warning: the clock differs.* It is (.*) the median/.exec(alarmsOf(vitals)) ?? [];
    assert.deepEqual([vitals.clockOffsetMs, text], [readingMs, alarm]);
  }
});

test("each TLS file warns of its first certificate that is due, and is critical once that has expired", () => {
  using machine = new Machine();
  const vitals = new Vitals(machine.server);
  const nowMs = machine.time.wallMs();
  const fine = { subject: "CN=fine", warningAtMs: nowMs, atMs: nowMs + 1 };
  for (const [warningInMs, expiryInMs, expected] of [
    [0, 9, /^$/],
    [
      -1,
      0,
      /^warning: a certificate expires soon\. .* in ca expires on 2030-01-01T00:00:00.000Z.*"CN=due".*$/,
    ],
    [-9, -1, /^critical: a certificate has expired\. .* in ca expired on 2029-12-31T23:59:59.999Z.*$/],
  ] as const) {
    const due = { subject: "CN=due", warningAtMs: nowMs + warningInMs, atMs: nowMs + expiryInMs };
    machine.expiry = {
      cert: { atMs: fine.atMs, inUse: [fine] },
      ca: { atMs: fine.atMs, inUse: [fine, due] },
    };
    assert.match(alarmsOf(vitals), expected);
  }
});

test("a member at its connection limit warns only after it has rejected a client", () => {
  using machine = new Machine();
  for (const [size, rejectedClients, expected] of [
    [3, 0, []],
    [2, 1, []],
    [3, 1, ["new clients are rejected"]],
  ] as const) {
    machine.stats.rejectedClients = rejectedClients;
    const alarms = new LocalAlarms(overlay(machine.server, { clients: { size }, clientsMax: 3 })).current();
    assert.deepEqual(
      alarms.map(({ summary }) => summary),
      expected,
    );
  }
});

test("a database is almost full below its limit, and full from there on", () => {
  using machine = new Machine();
  const databases = () =>
    [50, 95, 100, 120].map((usedBytes, db) => ({ db, usedBytes, limitBytes: 100, isNearlyFull: db > 0 }));
  const alarms = new LocalAlarms(overlay(machine.server, { budget: overlay(idle.budget, { databases }) }));
  assert.deepEqual(
    alarms.current().map(({ summary }) => summary),
    ["databases 2, 3 are full", "database 1 is almost full"],
  );
});

test("each part of maxmemory-databases that cannot take effect is reported", () => {
  using machine = new Machine();
  for (const [version, db, limitBytes, policy, expected] of [
    [13, 1, 1024 * MiB, "allkeys-lru", /^$/],
    [13, 15, 2048 * MiB, "noeviction", /^$/],
    [12, 1, MiB, "noeviction", /^It needs engine version 13: .* Upgrade all members/],
    [13, 16, MiB, "noeviction", /^Database 16 does not exist: use a number below 16\.$/],
    [13, 15, 0, "volatile-lru", /^Database 15 is reserved for etcd clients/],
    [13, 1, 2048 * MiB, "noeviction", /^The limit of database 1 is above maxmemory/],
  ] as const) {
    const maxmemoryDatabases = [{ db, limitBytes, policy }];
    const settings = { ...idle.settings, maxmemoryBytes: 1024 * MiB, maxmemoryDatabases };
    const store = overlay(idle.replica.store, { version, etcdDatabase: 15 });
    const replica = overlay(idle.replica, { store });
    const alarms = new LocalAlarms(overlay(machine.server, { settings, replica })).current();
    assert.match(alarms.map(({ detail }) => detail).join("\n"), expected);
  }
});

/** Returns a `SlowLeader`, and a function that ends one period for each of its arguments. */
function leaderOn(machine: Machine) {
  const delay = new WriteDelay(machine.server);
  const leader = new SlowLeader(machine.server, machine.network, delay);
  const endPeriods = async (...periods: readonly (Partial<Delay> | undefined)[]): Promise<void> => {
    for (const parts of periods) {
      if (parts) delay.periods = [...delay.periods, delayOf(parts)].slice(-limits.slowPeriods);
      await leader.check(parts && delayOf(parts));
    }
  };
  return { leader, endPeriods };
}

const fit = (delayMs: number, other: Partial<Fitness> = {}): Fitness => ({
  wasSlow: false,
  isReady: true,
  delayMs,
  ...other,
});
const thrice = (parts: Partial<Delay>): Partial<Delay>[] => [parts, parts, parts];
const [slowDisk, slowCpu] = [thrice({ diskMs: 100 }), thrice({ cpuMs: 100 })];
const [wasSlow, predecessor] = [{ wasSlow: true }, fit(1, { wasSlow: true, overloadedTerm: term - 1 })];

const choices: [
  name: string,
  periods: Partial<Delay>[],
  n2: Fitness | "down",
  n3?: Fitness,
  chosen?: string,
][] = [
  ["a member that is four times faster", thrice({ diskMs: 30, cpuMs: 20 }), fit(12.5), fit(13), "n2"],
  ["no member that is less than four times faster", slowDisk, fit(25.1), fit(100)],
  ["the fastest member", slowDisk, fit(9), fit(8), "n3"],
  ["the fastest member in any order", slowDisk, fit(8), fit(9), "n2"],
  ["no member that is down, or that rejects the request", slowDisk, "down"],
  ["no member without a measurement", slowDisk, { wasSlow: false }, fit(20), "n3"],
  ["a member that was not slow before a faster one that was", slowDisk, fit(1, wasSlow), fit(20), "n3"],
  ["a member that was slow, if its own disk is slow", slowDisk, fit(1, wasSlow), fit(90), "n2"],
  [
    "a member that was slow, in a tie of disk and CPU",
    thrice({ diskMs: 50, cpuMs: 50 }),
    predecessor,
    fit(90),
    "n2",
  ],
  ["no member that was slow, if it lacks CPU time", slowCpu, fit(1, wasSlow), fit(90)],
  ["no member if the lack of CPU time came with the leadership", slowCpu, predecessor, fit(1)],
  ["no member if it was fast only before it led", [{}, ...slowCpu], predecessor, fit(1)],
  ["no member if it was never below the limit", [{}, ...thrice({ cpuMs: 50 })], predecessor, fit(1)],
  [
    "a member if it was fast for a whole period as the leader",
    [{}, {}, ...slowCpu],
    predecessor,
    fit(1),
    "n3",
  ],
  [
    "a member if an older leader lacked CPU time",
    slowCpu,
    fit(1, { overloadedTerm: term - 2 }),
    fit(2),
    "n2",
  ],
];
for (const [name, periods, n2, n3, chosen] of choices)
  test(`a slow leader chooses ${name}`, async () => {
    using machine = new Machine();
    machine.replies = { n1: fit(0), n2, ...(n3 && { n3 }), n4: fit(0) };
    await leaderOn(machine).endPeriods(...periods);
    assert.deepEqual(machine.transfers, chosen ? [chosen] : []);
    assert.deepEqual(machine.asked, n2 === "down" ? ["n3"] : ["n2", "n3"]);
    assert.equal(machine.log.length, machine.transfers.length);
  });

test("a leader that is healthy, briefly slow, loaded or idle sends no request, nor does a slow follower", async () => {
  using machine = new Machine();
  const { endPeriods } = leaderOn(machine);
  await endPeriods(...thrice({ diskMs: 25, cpuMs: 24, loadMs: 900 }), { diskMs: 900 }, { diskMs: 900 });
  machine.replica.leads = false;
  await endPeriods(...slowDisk);
  machine.replica.leads = true;
  await endPeriods(undefined);
  assert.deepEqual([machine.asked, machine.log], [[], []]);
});

test("a slow leader makes one attempt at a time, within its term, and tries again after an error", async () => {
  using machine = new Machine();
  const { replica, log } = machine;
  const { endPeriods } = leaderOn(machine);
  const slow = { diskMs: 100.4 };
  machine.replies = { n2: fit(2.6) };
  await endPeriods(slow, slow);
  for (const interfere of [() => replica.status.term++, () => (replica.leads = false)]) {
    const attempt = endPeriods(slow);
    interfere();
    await attempt;
  }
  assert.deepEqual([machine.transfers, log], [[], []]);
  replica.leads = true;
  await Promise.all([endPeriods(slow), endPeriods(slow)]);
  assert.deepEqual(machine.transfers, ["n2"]);
  replica.administration.transferLeadership = () => Promise.reject(new Error("timeout"));
  await endPeriods({ cpuMs: 200 });
  const delays = "it delays each write by 100 ms, and n2 by 3 ms";
  assert.deepEqual(log, [
    `transferring leadership to n2, because this member's disk is slow: ${delays}`,
    `transferring leadership to n2, because this member lacks CPU time: ${delays}`,
    "cannot transfer leadership: timeout",
  ]);
});

test("a leader that builds its search indexes hands over to a ready member, once there is one", async () => {
  using machine = new Machine();
  const availability = overlay(idle.replica.availability, { isIndexing: true });
  const { leader } = leaderOn(machine);
  await leader.leaveWhileIndexing();
  assert.deepEqual(machine.asked, []);
  Object.assign(machine.replica, { availability });
  machine.replies = { n2: { wasSlow: false }, n3: "down" };
  await leader.leaveWhileIndexing();
  assert.deepEqual(machine.transfers, []);
  machine.replies = { n2: { wasSlow: false }, n3: fit(1) };
  await leader.leaveWhileIndexing();
  assert.deepEqual(machine.transfers, ["n3"]);
});

test("a member reports its worst recent delay, if it can serve writes", async () => {
  using machine = new Machine();
  const { leader, endPeriods } = leaderOn(machine);
  assert.deepEqual(leader.fitness, { wasSlow: false, isReady: true });
  await endPeriods({ diskMs: 1, cpuMs: 2, loadMs: 4 });
  assert.deepEqual(leader.fitness, fit(7));
  await endPeriods({ diskMs: 3 });
  assert.deepEqual(leader.fitness, fit(7));
  for (const state of [{ isCatchingUp: true }, { isCatchingUp: false, unavailability: { growth: "full" } }]) {
    Object.assign(machine.replica, state);
    assert.deepEqual(leader.fitness, { wasSlow: false });
  }
});

for (const [cause, periods, recovered] of [
  ["a slow disk", slowDisk, wasSlow],
  ["a lack of CPU time", slowCpu, { ...wasSlow, overloadedTerm: term }],
] as const)
  test(`a member remembers for a limited time that it gave up leadership for ${cause}`, async () => {
    using _ = lowerLimits({ slowLeaderMemoryMs: 1_000 });
    using machine = new Machine();
    const { leader, endPeriods } = leaderOn(machine);
    machine.replies = { n2: fit(1) };
    await endPeriods(...periods);
    machine.replica.leads = false;
    await endPeriods({ loadMs: 50 });
    assert.deepEqual(leader.fitness, fit(100, wasSlow));
    await endPeriods({ loadMs: 49 });
    await sleep(machine.time, 999);
    assert.deepEqual(leader.fitness, fit(100, recovered));
    await sleep(machine.time, 1);
    assert.deepEqual(leader.fitness, fit(100));
  });

test("another member is slow if it was recently, or is over the limit and four times slower", async () => {
  for (const [ownMs, reply, expected] of [
    [undefined, fit(50), true],
    [undefined, fit(49), false],
    [20, fit(80), true],
    [20, fit(79), false],
    [20, fit(1, wasSlow), true],
    [20, { wasSlow: false }, false],
    [20, "down", false],
  ] as const) {
    using machine = new Machine();
    const { leader, endPeriods } = leaderOn(machine);
    machine.replies = { n2: reply };
    await endPeriods(ownMs && { diskMs: ownMs });
    assert.equal(await leader.isSlow("n2"), expected, `${ownMs} ms and ${JSON.stringify(reply)}`);
  }
});

for (const hasPeers of [true, false])
  test(`the monitor of a node ${hasPeers ? "with" : "without"} peers measures until it closes, and logs each new alarm once`, async () => {
    using machine = new Machine();
    const monitor = new HealthMonitor("n1", machine.server.clock);
    const summaries = (): string[] => monitor.alarmsOf("n1").map(({ summary }) => summary);
    machine.replies = { n2: fit(1), n3: fit(1, wasSlow) };
    assert.deepEqual(
      [monitor.fitness, summaries(), await monitor.isSlow("n3")],
      [{ wasSlow: false }, [], false],
    );
    monitor.start(machine.server, hasPeers ? machine.network : undefined);
    await sleep(machine.time, 1);
    assert.equal(monitor.readings?.diskSpace?.availableBytes, 2 * MiB);
    machine.replica.appliedIndex = 1;
    await machine.pass({ writes: [100] });
    assert.ok(machine.waits.length > 10, "the event loop is sampled");
    for (const _ of [2, 3]) await machine.pass({ writes: [100] });
    assert.deepEqual(summaries(), ["the disk is slow"]);
    assert.deepEqual(machine.transfers, hasPeers ? ["n2"] : []);
    assert.deepEqual(monitor.fitness, hasPeers ? fit(100, wasSlow) : { wasSlow: false });
    assert.deepEqual([await monitor.isSlow("n2"), await monitor.isSlow("n3")], [false, hasPeers]);
    machine.replica.persistence.diskSpace = async () => ({ availableBytes: 0, neededBytes: MiB });
    for (const _ of [4, 5]) await machine.pass({ writes: [100] });
    const logged = machine.log.filter((line) => !line.startsWith("transferring"));
    assert.deepEqual(
      logged.map((line) => line.split(".")[0]),
      summaries().reverse(),
    );
    assert.equal(logged.length, 2);
    Object.assign(machine.replica.status, { isMissingEntries: true });
    assert.equal(summaries()[0], "log entries are lost");
    monitor.close();
    machine.waits.length = 0;
    machine.replica.appliedIndex = 2;
    await machine.pass({ writes: [1] });
    assert.deepEqual([machine.waits, monitor.readings?.diskDelayMs], [[], 100]);
  });
