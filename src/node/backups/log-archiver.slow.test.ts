import assert from "node:assert/strict";
import { basename } from "node:path";
import { type TestContext, test } from "node:test";
import { SimDisk } from "../../../sim/disk/disk.ts";
import { ClusterRun } from "../../../test/support/replica/cluster-run.ts";
import { DurableRun } from "../../../test/support/replica/durable-run.ts";
import { repeatWhile, until } from "../../../test/support/until.ts";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { type ArchiveFile, decodeArchive } from "../../log/archive/archive-file.ts";
import { silentLogger } from "../../platform/logger.ts";
import { LogArchiver } from "./log-archiver.ts";
import { ScheduledBackups } from "./scheduled-backups.ts";

const options = { segmentBytes: 262_144, isArchived: true };

/** Archives a member's log into a simulated disk. */
class Archiving {
  readonly disk: SimDisk;
  readonly backups: ScheduledBackups;
  readonly archiver: LogArchiver;
  readonly run: DurableRun;

  constructor(run: DurableRun, disk: SimDisk = new SimDisk()) {
    const plan = { directory: "/backups", everyMs: 86_400_000, keep: 1, logEveryMs: 200 };
    const parts = {
      disk,
      clock: run.clock,
      logger: silentLogger,
      replica: run.durable.replica,
      nodeId: "n1",
      history: () => run.durable.history,
    };
    this.run = run;
    this.disk = disk;
    this.backups = new ScheduledBackups(plan, parts);
    this.archiver = new LogArchiver(plan, 200, {
      ...parts,
      backups: this.backups,
    });
  }

  get paths(): string[] {
    return [...this.disk.snapshotFiles().keys()].filter((path) => path.endsWith(".kvlog")).sort();
  }

  get files(): ArchiveFile[] {
    return this.paths.map((path) => decodeArchive(basename(path), this.disk.peek(path)!));
  }

  get gaps(): number {
    return this.files.filter(
      ({ header }, at, all) => at > 0 && header.previousIndex > all[at - 1]!.header.lastIndex,
    ).length;
  }

  has(text: string): boolean {
    return this.files.some(({ entries }) => entries.some(({ payload }) => payload.includes(text)));
  }

  /** Resolves when the archive covers the time of the call. */
  complete(): Promise<void> {
    const startMs = this.run.clock.monotonicMs();
    return until(
      () => this.archiver.isOk && this.run.clock.monotonicMs() - this.archiver.lagMs > startMs + 50,
    );
  }

  /** Writes and takes snapshots while the archive is read-only. */
  async outage(rounds: number): Promise<void> {
    this.disk.isReadOnly = true;
    await until(() => !this.archiver.isOk);
    for (let round = 0; round < rounds; round++) {
      assert.equal(await this.run.client().call("SET", "key", `round${round}`.padEnd(200_000)), "+OK\r\n");
      await this.run.durable.save(true);
    }
    this.disk.isReadOnly = false;
    await this.complete();
  }
}

async function start(t: TestContext, data: SimDisk = new SimDisk(), archive?: SimDisk): Promise<Archiving> {
  const run = await DurableRun.start(data, options);
  t.after(() => run.die());
  const archiving = new Archiving(run, archive);
  await archiving.complete();
  return archiving;
}

test("an idle member extends the coverage without adding files, and a shutdown archives the rest", async (t) => {
  using _time = new VirtualTime();
  const one = await start(t);
  const before = one.files;
  await one.complete();
  assert.equal(one.files.length, before.length);
  assert.ok(one.files.at(-1)!.header.coveredWallMs > before.at(-1)!.header.coveredWallMs);
  await one.run.client().call("SET", "key", "final");
  await one.archiver.close(true);
  assert.ok(one.has("final"));
});

test("the archive continues after a crash, and after its last file was damaged", async (t) => {
  using _time = new VirtualTime();
  let data = new SimDisk();
  let one = await start(t, data);
  for (const value of ["crashed", "damaged"]) {
    await one.run.client().call("SET", "key", value);
    one.run.die();
    const last = one.paths.at(-1)!;
    if (value === "damaged") one.disk.flipBit(last, 200);
    data = data.crash("all-lost");
    one = await start(t, data, one.disk.crash("all-lost"));
    if (value === "damaged") await one.disk.remove(last);
    assert.deepEqual([one.has(value), one.gaps], [true, 0]);
  }
});

test("compaction waits for an unavailable archive", async (t) => {
  using _time = new VirtualTime();
  using _ = lowerLimits({ archiveFileBytes: 300_000 });
  const one = await start(t);
  await one.outage(6);
  assert.deepEqual([one.has("round0"), one.has("round5"), one.gaps, one.archiver.gaps], [true, true, 0, 0]);
  assert.ok(one.files.length >= 3);
});

test("beyond the limit, a gap causes a new backup, and files are pruned with the backups", async (t) => {
  using _time = new VirtualTime();
  using _ = lowerLimits({ archiveBacklogBytes: 0 });
  const one = await start(t);
  await one.run.client().call("SET", "key", "early".padEnd(200_000));
  await one.complete();
  const rounds = Math.ceil(one.run.engine.residentBytes / 50_000) + 5;
  await one.outage(rounds);
  assert.deepEqual(
    [one.has("early"), one.gaps, one.archiver.gaps, one.backups.catalog.all.length],
    [true, 1, 1, 2],
  );
  await one.outage(rounds);
  await until(() => !one.has("early"));
  assert.equal(one.backups.catalog.all.length, 2);
});

for (const isCompacted of [false, true])
  test(`a deleted file is a gap, which ${isCompacted ? "causes a backup" : "is filled from the log"}`, async (t) => {
    using _time = new VirtualTime();
    using _ = lowerLimits({ archiveScanMsMin: 500 });
    const one = await start(t);
    await one.run.client().call("SET", "key", "deleted");
    await one.complete();
    const path = one.paths.find((file) => one.disk.peek(file)!.includes("deleted"))!;
    await one.outage(isCompacted ? 6 : 0);
    const history = one.run.durable.history!;
    await repeatWhile(
      async () => isCompacted && (await history.read(1, 1)).length > 0,
      () => one.outage(6),
    );
    await one.complete();
    await one.disk.remove(path);
    await until(() => !one.archiver.isOk);
    await one.complete();
    assert.deepEqual(
      [one.archiver.gaps, one.has("deleted"), one.backups.catalog.all.length],
      [1, !isCompacted, isCompacted ? 2 : 1],
    );
  });

test("an isolated leader archives neither its uncommitted entries nor coverage", async (t) => {
  const cluster = await ClusterRun.start(["n1", "n2", "n3"], { ...options, writeTimeoutMs: 1000 });
  t.after(() => cluster.close());
  const id = await cluster.leader();
  const one = new Archiving(cluster.nodes.get(id)!);
  await one.complete();
  cluster.loses = ({ from, to }) => from === id || to === id;
  const isolatedMs = one.run.durable.history!.wallMs;
  assert.match(await one.run.client().call("SET", "key", "uncommitted"), /^-/);
  const other = cluster.nodes.get(id === "n1" ? "n2" : "n1")!;
  await until(async () => (await other.client().call("SET", "key", "acknowledged")) === "+OK\r\n");
  assert.ok(!one.has("uncommitted") && one.files.at(-1)!.header.coveredWallMs <= isolatedMs);
  cluster.loses = () => false;
  await one.complete();
  assert.deepEqual([one.has("acknowledged"), one.gaps], [true, 0]);
});
