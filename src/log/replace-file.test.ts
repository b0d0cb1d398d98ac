import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { crashKinds } from "../../sim/disk/crash.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { replaceTextFile } from "./replace-file.ts";

const [before, after] = ["old\n".repeat(500), "new\n".repeat(700)];
const newDisk = (): SimDisk => SimDisk.fromFiles(new Map([["/etc/file", Buffer.from(before)]]));

test("a power cut at any step leaves the old or the new file, and after the last only the new one", async () => {
  const disk = newDisk();
  const survivors = (): string[] =>
    crashKinds.flatMap((kind) =>
      [1, 2, 3, 4, 5].map((seed) => String(disk.afterCrash(kind, { seed }).peek("/etc/file"))),
    );
  const seen: string[] = [];
  disk.onCall = () => seen.push(...survivors());
  await replaceTextFile(disk, "/etc/file", after);
  assert.deepEqual(new Set(seen), new Set([before, after]));
  assert.deepEqual(new Set(survivors()), new Set([after]));
});

test("a failure at any step is reported, and leaves a whole file and no temporary one", async () => {
  for (const call of ["open", "write", "sync", "rename", "syncDirectory"] as const) {
    const disk = newDisk();
    disk.inject({ call, code: "ENOSPC" });
    await assert.rejects(replaceTextFile(disk, "/etc/file", after), {
      message: "cannot write /etc/file: the disk is full",
    });
    assert.equal(String([...disk.snapshotFiles()]), `/etc/file,${call === "syncDirectory" ? after : before}`);
  }
});

test("a text file is private, but keeps its owner and the access of its group", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "file");
  await replaceTextFile(systemDisk, path, before);
  assert.equal(fs.statSync(path).mode & 0o777, 0o600);
  if (process.geteuid?.() === 0) fs.chownSync(path, 1234, 5678);
  fs.chmodSync(path, 0o644);
  const old = fs.statSync(path);
  await replaceTextFile(systemDisk, path, after);
  const { uid, gid, mode } = fs.statSync(path);
  assert.deepEqual([uid, gid, mode & 0o777], [old.uid, old.gid, 0o640]);
});

test("a symbolic link is followed, whether or not its target exists, but only to a regular file", async () => {
  using folder = new TemporaryFolder();
  const [link, directory] = [join(folder.path, "link"), join(folder.path, "directory")];
  fs.mkdirSync(directory);
  fs.symlinkSync("directory/file", link);
  for (const text of [before, after]) {
    await replaceTextFile(systemDisk, link, text);
    assert.equal(fs.readFileSync(join(directory, "file"), "utf8"), text);
  }
  await assert.rejects(replaceTextFile(systemDisk, directory, after), /it is not a regular file/);
});
