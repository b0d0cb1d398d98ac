import assert from "node:assert/strict";
import { basename } from "node:path";
import { test } from "node:test";
import { microtasks, SimDisk } from "../../sim/disk/disk.ts";
import { Prng } from "../../sim/prng.ts";
import { readArchiveHistories } from "../../src/backups/replay/archive-history.ts";
import { readDirectoryHistory } from "../../src/backups/replay/directory-history.ts";
import { type History, rangesOf } from "../../src/backups/replay/history.ts";
import { type RecoveryPoint, replayCluster } from "../../src/backups/replay/replay-cluster.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { parseArchiveName } from "../../src/log/archive/archive-name.ts";
import { restoreBackup } from "../../src/log/check/restore.ts";
import { backupName, parseBackupName } from "../../src/log/snapshots/backup-name.ts";
import { LogArchiver } from "../../src/node/backups/log-archiver.ts";
import { ScheduledBackups } from "../../src/node/backups/scheduled-backups.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { SteppedTime } from "../support/stepped-time.ts";
import { testSize } from "../support/test-size.ts";
import { lowerLimits } from "../support/with-limits.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const plan = { directory: "/backups", everyMs: 2 * dayMs, keep: 3, logEveryMs: 5_000 };
const options = { segmentBytes: 16_384, isArchived: true, retention: { windowMs: dayMs, bytesMax: 0 } };

/** The state after a write, and a time at which the cluster had it. Each write adds one key. */
interface Moment {
  readonly wallMs: number;
  readonly index: number;
  readonly keys: number;
  readonly hash: string;
}

/** A cluster of one member. All have the same node ID, and the same backup directory. */
interface ModelCluster {
  readonly id: string;
  readonly data: SimDisk;
  readonly place: SimDisk;
  readonly run: DurableRun;
  readonly backups: ScheduledBackups;
  readonly archiver: LogArchiver;
}

class Model {
  readonly time = new SteppedTime();
  readonly #random: Prng;
  readonly #place = new SimDisk();
  readonly #running = new Set<ModelCluster>();
  readonly #moments = new Map<string, Moment[]>();
  /** The moments that may be lost, because a warning has said so. */
  readonly #excused = new Set<Moment>();
  /** The clusters that have lost a file. No other may report a short window. */
  readonly #harmed = new Set<string>();
  /** The cluster that has written each file. */
  readonly #writers = new Map<string, string>();
  readonly #foreignDeletions: string[] = [];
  /** The periods that have occurred twice, because the clock was set back. */
  readonly #repeated: { readonly fromMs: number; readonly toMs: number }[] = [];
  /** The targets that were restored, with the files that each needed. The same inputs are replayed only once. */
  readonly restores = new Set<string>();

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  readonly events: Readonly<Record<string, (cluster: ModelCluster) => Promise<unknown>>> = {
    write: (cluster) => this.#write(cluster),
    restart: async (cluster) => {
      await this.time.finish(cluster.backups.close());
      await this.time.finish(cluster.archiver.close(true));
      await this.time.finish(cluster.run.close(true));
      await this.start(this.#kill(cluster));
    },
    crash: async (cluster) => {
      const data = this.#kill(cluster);
      await this.time.step(this.#random.below(dayMs));
      await this.start(data);
    },
    upgrade: async (cluster) => {
      const data = this.#kill(cluster);
      for (const path of this.#filesOf(cluster, ".kvorum")) {
        const former = `/backups/${backupName("n1", parseBackupName(basename(path))!.ms)}`;
        if (this.#writers.has(former)) continue;
        await this.#place.rename(path, former);
        this.#writers.set(former, cluster.id);
      }
      await this.start(data);
    },
    "lost disk": async (cluster) => {
      this.#kill(cluster);
      await this.start(this.#random.chance(0.5) ? new SimDisk() : await this.#restore(cluster));
    },
    drill: async (cluster) => {
      if (this.#running.size > 1) this.#kill([...this.#running].at(-1)!);
      else await this.start(await this.#restore(cluster));
    },
    "clock step": async () => {
      const toMs = this.time.wallMs;
      this.time.wallMs += this.#random.pick([-72, -1, 1, 72]) * hourMs;
      this.#repeated.push({ fromMs: this.time.wallMs, toMs: toMs + 10_000 });
      await this.time.step(200, 20);
    },
    "failed requests": async (cluster) => {
      const random = this.#random;
      const call = random.pick(["list", "open", "write", "rename", "remove"] as const);
      cluster.place.inject({ call, code: "EIO", times: 1 + random.below(4), isDone: random.chance(0.5) });
      await this.time.step(plan.everyMs);
      await this.#write(cluster);
    },
    outage: async (cluster) => {
      this.#place.isReadOnly = true;
      for (let round = 0; round < 3; round++) {
        await this.#write(cluster);
        await this.time.finish(cluster.run.durable.save(true));
        await this.time.step(6 * hourMs);
      }
      assert.ok(!cluster.archiver.isOk, "the outage is reported");
      await this.#verify(cluster);
      this.#place.isReadOnly = false;
    },
    "lost file": async (cluster) => {
      this.#harmed.add(cluster.id);
      await this.#place.remove(this.#random.pick(this.#filesOf(cluster, "")));
    },
  };

  async start(data: SimDisk): Promise<void> {
    const clock = this.time.newClock();
    const run = await this.time.finish(DurableRun.start(data, { ...options, clock, random: this.#random }));
    const { history, replica } = run.durable;
    const id = history!.clusterId;
    const place = this.#place.share(microtasks);
    place.onCall = (_, call, path) => {
      if (call === "rename") this.#writers.set(path.replace(/\.partial$/, ""), id);
      if (call === "remove" && (this.#writers.get(path) ?? id) !== id) this.#foreignDeletions.push(path);
    };
    const parts = { disk: place, clock, logger: silentLogger, replica, nodeId: "n1", history: () => history };
    const backups = new ScheduledBackups(plan, parts);
    const archiver = new LogArchiver(plan, plan.logEveryMs, { ...parts, backups });
    this.#running.add({ id, data, place, run, backups, archiver });
    this.#moments.set(id, this.#moments.get(id) ?? []);
    await this.#settle();
  }

  /** Lets up to two days pass, writes, causes a random event, and verifies what the clusters then claim. */
  async step(): Promise<void> {
    await this.time.step(this.#random.below(2 * dayMs));
    await this.#settle();
    const cluster = this.#random.pick([...this.#running]);
    await this.#write(cluster);
    await this.#random.pick(Object.values(this.events))(cluster);
    await this.#settle();
    assert.deepEqual(this.#foreignDeletions, [], "a cluster has deleted another's files");
    for (const one of this.#running) {
      assert.ok(one.backups.isOk && one.archiver.isOk, "backups and archiving work again");
      await this.#verify(one);
      this.#verifyPruning(one);
    }
    if (!this.#running.has(cluster)) await this.#verifyArchive(cluster.id);
  }

  /** Leaves time for retries, and for two passes over the archive. */
  #settle(): Promise<void> {
    return this.time.step(10_000, 12);
  }

  #kill(cluster: ModelCluster): SimDisk {
    this.#running.delete(cluster);
    cluster.run.die();
    cluster.place.detach();
    return cluster.data.crash("all-lost");
  }

  async #write({ id, run }: ModelCluster): Promise<void> {
    const value = this.#random.bytes(this.#random.below(8_000));
    assert.equal(
      await this.time.finish(run.client().call("SET", `${this.time.monotonicMs}`, value)),
      "+OK\r\n",
    );
    await this.time.step(1_500);
    this.#moments.get(id)!.push({
      wallMs: this.time.wallMs,
      index: run.durable.member.appliedIndex,
      keys: run.engine.keyspaces[0]!.records,
      hash: stateHash(run.engine),
    });
    await this.time.step(1_500);
  }

  async #restore(cluster: ModelCluster): Promise<SimDisk> {
    const disk = new SimDisk();
    const file = this.#random.pick(this.#filesOf(cluster, ".kvorum"));
    const parts = { disk, clock: this.time.newClock(), random: this.#random, source: this.#place };
    await this.time.finish(restoreBackup({ ...parts, file, directory: "/data", nodeId: "n1" }));
    return disk;
  }

  #filesOf({ id }: Pick<ModelCluster, "id">, extension: string): string[] {
    return [...this.#place.snapshotFiles().keys()].filter(
      (path) => this.#writers.get(path) === id && path.endsWith(extension),
    );
  }

  /** Verifies what `kvorum status` claims about the archive and the data directory. */
  async #verify({ id, data, run, backups, archiver }: ModelCluster): Promise<void> {
    const moments = this.#moments.get(id)!;
    const restorable = await this.#verifyArchive(id);
    const isShort = backups.isWindowShort || archiver.isWindowShort;
    assert.ok(!isShort || this.#harmed.has(id), "a short window is reported without a cause");
    const windowStartMs = this.time.wallMs - (plan.keep - 1) * plan.everyMs;
    const expired = moments.findLastIndex(({ wallMs }) => wallMs < windowStartMs);
    for (const [at, moment] of moments.entries()) {
      if (at <= expired || (isShort && !restorable.includes(moment))) this.#excused.add(moment);
      if (archiver.isOk && !this.#excused.has(moment))
        assert.ok(restorable.includes(moment), `entry ${moment.index} is lost without a warning`);
    }
    const fromMs = run.durable.recoverableFromMs;
    const history = (await readDirectoryHistory(data.fork(), "/data", 0))!;
    // The oldest snapshot may follow a no-op entry, which has no time of its own.
    const { firstIndex } = rangesOf(history)[0]!;
    for (const moment of moments)
      if (fromMs > 0 && moment.wallMs >= fromMs && !this.#isRepeated(moment))
        await this.#verifyRestore(history, moment, entryAfter(Math.max(firstIndex, moment.index)));
  }

  /** Restores each moment in the ranges that `kvorum check` prints, and returns those moments. */
  async #verifyArchive(id: string): Promise<Moment[]> {
    const files = (await this.#place.list("/backups")).map((name) => `/backups/${name}`);
    const archive = (await this.#place.list("/backups/log"))
      .filter(parseArchiveName)
      .map((name) => `/backups/log/${name}`);
    const histories = await readArchiveHistories({ path: "/backups", source: this.#place, files, archive });
    const history = histories.find(({ clusterId }) => clusterId === id);
    assert.ok(history !== undefined && history.bases.length > 0, "the cluster has a backup of its own");
    const restorable: Moment[] = [];
    for (const { firstIndex, lastIndex, fromMs, untilMs } of rangesOf(history))
      for (const moment of this.#moments.get(id)!) {
        if (fromMs <= moment.wallMs && moment.wallMs <= untilMs && !this.#isRepeated(moment))
          await this.#verifyRestore(history, moment, { untilMs: moment.wallMs });
        if (moment.index < firstIndex || moment.index > lastIndex) continue;
        await this.#verifyRestore(history, moment, entryAfter(moment.index));
        restorable.push(moment);
      }
    return restorable;
  }

  async #verifyRestore(history: History, moment: Moment, point: RecoveryPoint): Promise<void> {
    const base = history.bases.findLast(({ meta }) => meta.index <= moment.index);
    const extents = history.extents.filter(
      ({ previousIndex, lastIndex }) => previousIndex <= moment.index && lastIndex > (base?.meta.index ?? 0),
    );
    const inputs = JSON.stringify([moment, point, base?.file, extents.map(({ file }) => file)]);
    if (this.restores.has(inputs)) return;
    this.restores.add(inputs);
    const { engine, meta } = (await replayCluster([history], point, systemClock, () => {}))[0]!;
    assert.equal(meta.keys[0], moment.keys, JSON.stringify(point));
    if (meta.index === moment.index) assert.equal(stateHash(engine), moment.hash);
  }

  #verifyPruning(cluster: ModelCluster): void {
    const past = this.#filesOf(cluster, ".kvorum").filter(
      (path) => parseBackupName(basename(path))!.ms <= this.time.wallMs,
    );
    assert.ok(past.length <= 2 * plan.keep, `old backups are kept: ${past}`);
  }

  #isRepeated({ wallMs }: Moment): boolean {
    return this.#repeated.some(({ fromMs, toMs }) => fromMs <= wallMs && wallMs <= toMs);
  }
}

function entryAfter(index: number): RecoveryPoint {
  return { before: [{ shard: undefined, index: index + 1 }] };
}

for (let seed = 1; seed <= testSize(1, 12); seed++)
  test(`clusters that share a backup directory for three months can restore what they claim, seed ${seed}`, async () => {
    using _ = lowerLimits({ archivePageNames: 6 });
    const model = new Model(seed);
    await model.start(new SimDisk());
    while (model.time.monotonicMs < 90 * dayMs) await model.step();
    assert.ok(model.restores.size > 100, `only ${model.restores.size} restores`);
  });
