import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, describe, test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { type Clock, systemClock } from "../../src/platform/clock.ts";
import { trashPrefix } from "../../src/platform/disk/disk.ts";
import { noTrash, type Trash } from "../../src/platform/disk/trash.ts";
import { openTrash } from "../../src/platform/disk/trash-system.ts";
import { requireRight } from "../support/programs.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

const root = new TemporaryFolder();
after(() => root[Symbol.dispose]());
const hasTrash = (await openTrash(root.path, systemClock)) !== noTrash;
const onExt4 = requireRight(hasTrash, "create a temporary folder on ext4", "other volumes have no trash");
const content = Buffer.alloc(limits.trashFileBytesMin, "data");

/** A trash and one large file. Its clock stands still. */
class Fixture {
  readonly directory: string = fs.mkdtempSync(join(root.path, "data"));
  readonly path: string = join(this.directory, "old");
  /** The file's size after each step, in steps. */
  readonly sizes: number[] = [];
  trash: Trash = noTrash;

  static async create(onStep: (trash: Trash) => unknown = () => {}): Promise<Fixture> {
    const fixture = new Fixture();
    const clock: Clock = {
      ...systemClock,
      monotonicMs: () => 0,
      after: (_, task) => {
        fixture.sizes.push(fs.statSync(fixture.#handle()!).size / limits.trashStepBytes);
        onStep(fixture.trash);
        return systemClock.after(0, task, true);
      },
    };
    fixture.trash = await openTrash(fixture.directory, clock);
    fs.writeFileSync(`${fixture.path}.partial`, content);
    await nextTimestamp(`${fixture.path}.partial`);
    fs.renameSync(`${fixture.path}.partial`, fixture.path);
    await fixture.trash.renamed(fixture.path);
    return fixture;
  }

  /** Discards the file, and waits until nothing is left of it. */
  async discard(): Promise<void> {
    await this.trash.discard(this.path, () => fs.promises.rm(this.path, { force: true }));
    await until(() => fs.readdirSync(this.directory).length === 0 && this.#handle() === undefined);
  }

  /** The path of the descriptor through which the trash truncates the file. */
  #handle(): string | undefined {
    return fs
      .readdirSync("/proc/self/fd")
      .map((name) => `/proc/self/fd/${name}`)
      .find((path) => {
        try {
          const target = fs.readlinkSync(path);
          return target.startsWith(this.directory) && target.includes(".link");
        } catch {
          return false;
        }
      });
  }
}

/** The kernel's clock for file times advances in ticks of up to 10 ms. */
async function nextTimestamp(path: string): Promise<void> {
  await until(() => Date.now() > fs.statSync(path).ctimeMs + 20);
}

test("opening the trash deletes what a crash has left in it, and nothing else", async () => {
  using folder = new TemporaryFolder();
  for (const name of [`${trashPrefix}abcdef`, "trash"]) {
    fs.mkdirSync(join(folder.path, name));
    fs.writeFileSync(join(folder.path, name, "file"), "");
  }
  await openTrash(folder.path, systemClock);
  assert.deepEqual(fs.readdirSync(folder.path), ["trash"]);
});

describe("the trash", onExt4, () => {
  test("gets the old snapshots and log segments of a node after their retention", async (t) => {
    using _ = lowerLimits({
      trashFileBytesMin: 1_000_000,
      retentionDiskShare: 0,
      retentionSnapshotFactor: 0,
    });
    await using cluster = await ShardedCluster.startSingle();
    using client = await cluster.client("n1");
    const save = async (): Promise<void> => {
      await client.call("SET", "key", "x".repeat(3_000_000));
      assert.equal(await client.call("SAVE"), "OK");
    };
    const truncated = new Set<number>();
    const handle = await fs.promises.open(root.path);
    await handle.close();
    t.mock.method(
      Object.getPrototypeOf(handle),
      "truncate",
      async function (this: fs.promises.FileHandle, size: number) {
        truncated.add(fs.fstatSync(this.fd).ino);
        fs.ftruncateSync(this.fd, size);
      },
    );
    await save();
    await save();
    const oldest = ["snapshots", "wal"].map((name) => {
      const folder = join(cluster.directoryOf("n1"), name);
      return fs.statSync(join(folder, fs.readdirSync(folder).sort()[0]!)).ino;
    });
    await save();
    await until(() => oldest.every((inode) => truncated.has(inode)));
  });

  test("frees a file at once if little space is left", async () => {
    using _ = lowerLimits({ trashFreeBytesMin: Number.POSITIVE_INFINITY });
    const fixture = await Fixture.create();
    await fixture.discard();
    assert.deepEqual(fixture.sizes, []);
  });

  test("frees a file in steps", async () => {
    const fixture = await Fixture.create();
    await fixture.discard();
    assert.deepEqual(fixture.sizes, [3, 2, 1, 0]);
  });

  test("leaves a file intact that another process has opened but not read yet", async (t) => {
    const fixture = await Fixture.create();
    const descriptor = fs.openSync(fixture.path, "r");
    const copyOnInput =
      "process.stdin.once('data', () => fs.createReadStream('', { fd: 3 }).pipe(process.stdout))";
    const reader = spawn(process.execPath, ["--eval", copyOnInput], {
      stdio: ["pipe", "pipe", "ignore", descriptor],
    });
    t.after(() => reader.kill());
    fs.closeSync(descriptor);
    await fixture.discard();
    reader.stdin!.end("\n");
    assert.ok(content.equals(await buffer(reader.stdout!)));
  });

  test("leaves a file intact that was hard-linked before its last write", async () => {
    const fixture = await Fixture.create();
    const copy = join(root.path, "copy");
    fs.linkSync(fixture.path, copy);
    fs.writeFileSync(fixture.path, content);
    await fixture.discard();
    assert.ok(content.equals(fs.readFileSync(copy)));
  });

  test("leaves a file intact that is open through a deleted hard link", async (t) => {
    const fixture = await Fixture.create();
    const copy = join(root.path, "deleted");
    await nextTimestamp(fixture.path);
    fs.linkSync(fixture.path, copy);
    const descriptor = fs.openSync(copy, "r");
    t.after(() => fs.closeSync(descriptor));
    fs.unlinkSync(copy);
    await fixture.discard();
    assert.ok(content.equals(fs.readFileSync(descriptor)));
  });

  test("does not truncate a file whose removal may not be durable", async () => {
    const { trash, path, directory, sizes } = await Fixture.create();
    await assert.rejects(
      trash.discard(path, () => Promise.reject(new Error("EIO"))),
      /EIO/,
    );
    assert.deepEqual([fs.readdirSync(directory), sizes], [[], []]);
  });

  for (const [when, interrupt, expected] of [
    ["after a flush", (trash: Trash) => trash.flush(), [3, 3]],
    ["on a full disk", (trash: Trash) => trash.setLowOnSpace(true), [3]],
    ["at shutdown", (trash: Trash) => trash.close(), [3]],
  ] as const)
    test(`frees the rest at once ${when}`, async () => {
      const fixture = await Fixture.create(interrupt);
      await fixture.discard();
      fs.writeFileSync(fixture.path, content);
      await fixture.discard();
      assert.deepEqual(fixture.sizes, expected);
    });
});
