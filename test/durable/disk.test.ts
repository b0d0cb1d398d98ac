import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { systemClock } from "../../src/platform/clock.ts";
import { MemoryDisk } from "../../src/platform/disk/disk-memory.ts";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { diskSuite } from "../support/disk/suite.ts";

const folder = mkdtempSync(join(tmpdir(), "kvorum-disk-"));
after(() => rmSync(folder, { recursive: true }));

function emptyDirectory(): string {
  return mkdtempSync(join(folder, "root-"));
}

diskSuite("the disk in memory", async () => {
  const disk = new MemoryDisk(systemClock);
  await disk.makeDirectory("/data");
  return { disk, root: "/data" };
});

diskSuite("system", async () => ({ disk: systemDisk, root: emptyDirectory() }));

diskSuite("simulated", async () => {
  const disk = new SimDisk();
  await disk.makeDirectory("/data/root");
  return { disk, root: "/data/root" };
});

test("files and directories are accessible only to their owner", async () => {
  const root = emptyDirectory();
  await systemDisk.makeDirectory(`${root}/a`);
  await systemDisk.open(`${root}/a/file`, { mode: "create" });
  assert.equal(statSync(`${root}/a`).mode & 0o777, 0o700);
  assert.equal(statSync(`${root}/a/file`).mode & 0o777, 0o600);
});

test("a partial write is continued, and fails with the error that the system then returns", () => {
  const path = join(emptyDirectory(), "file");
  const program = join(import.meta.dirname, "../support/disk/limited-writer.js");
  // Eight blocks of 512 bytes.
  const command = 'ulimit -f 8 && exec "$0" "$@"';
  const { stdout } = spawnSync("sh", ["-c", command, process.execPath, program, path], { encoding: "utf8" });
  assert.equal(stdout, `DiskError: write ${path}: EFBIG\n`);
  assert.equal(readFileSync(path, "latin1"), "\0".repeat(100) + "a".repeat(3000) + "b".repeat(996));
});

if (process.platform === "linux") {
  test("a synchronous file is opened as synchronous at the OS level", async () => {
    const root = emptyDirectory();
    const dsync = 0o10000;
    for (const mode of ["create", "write"] as const) {
      await systemDisk.open(`${root}/synchronous`, { mode, isSynchronous: true });
      await systemDisk.open(`${root}/plain`, { mode });
    }
    assert.deepEqual(
      flagsOf(`${root}/synchronous`).map((flags) => flags & dsync),
      [dsync, dsync],
    );
    assert.deepEqual(
      flagsOf(`${root}/plain`).map((flags) => flags & dsync),
      [0, 0],
    );
  });
}

/** The open flags of each descriptor that this process has for a file. */
function flagsOf(path: string): number[] {
  return readdirSync("/proc/self/fd").flatMap((fd) => {
    try {
      if (readlinkSync(`/proc/self/fd/${fd}`) !== path) return [];
      const info = readFileSync(`/proc/self/fdinfo/${fd}`, "latin1");
      return [Number.parseInt(/^flags:\s+(\d+)/m.exec(info)![1]!, 8)];
    } catch {
      // The descriptor of the listing itself.
      return [];
    }
  });
}
