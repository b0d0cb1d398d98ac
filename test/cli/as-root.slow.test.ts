import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chownSync, lchownSync, mkdirSync, readdirSync, renameSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { requireRight } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const asRoot = requireRight(
  process.geteuid?.() === 0,
  "change the owner of files here",
  "run this test as root",
);
const [uid, gid] = [61_234, 61_235];
const owner = `${uid}:${gid}`;

async function succeed(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await runKvorum(args);
  assert.equal(code, 0, stderr);
}

/** Creates the data directory of a stopped member that belongs to the service's user, and a backup that is root's. */
async function stoppedMember({ path }: TemporaryFolder): Promise<{ data: string; backup: string }> {
  const [data, backup] = [join(path, "data"), join(path, "backup.kvorum")];
  {
    await using cluster = await Cluster.start("n1", "n2");
    await cluster.call("n1", "SET", "key", "value");
    await succeed("backup", backup, "-c", cluster.clientsOf("n1"));
    await cluster.stop("n1");
    renameSync(cluster.directoryOf("n1"), data);
  }
  execFileSync("chown", ["-R", owner, data]);
  return { data, backup };
}

/** Returns the distinct owners of a directory and its contents, as UID:GID. */
function ownersIn(directory: string): string[] {
  const names = ["", ...readdirSync(directory, { recursive: true, encoding: "utf8" })];
  const all = names.map((name) => statSync(join(directory, name)));
  return [...new Set(all.map((stats) => `${stats.uid}:${stats.gid}`))];
}

const skip = ["skip", "--entry", "1000", "--term", "1", "--command", "1", "--data"];
const recover = ["recover", "--force-new-cluster", "--yes", "--data"];

describe("commands that root runs in the data directory of another user", asRoot, () => {
  test("skip, recover and restore create files for that user", async () => {
    using folder = new TemporaryFolder();
    const { data, backup } = await stoppedMember(folder);
    await succeed("restore", backup, "--data", join(folder.path, "other"));
    chownSync(join(folder.path, "other/identity.json"), uid, gid);
    await succeed("restore", backup, "--data", join(folder.path, "other/new"));
    assert.deepEqual(ownersIn(join(folder.path, "other/new")), ["0:0"], "a parent's files select no owner");
    const empty = join(folder.path, "empty");
    mkdirSync(empty);
    chownSync(empty, uid, gid);
    await succeed("restore", backup, "--data", empty);
    await succeed("restore", data, "--until", "latest", "--data", join(empty, "new/n1"));
    assert.deepEqual(ownersIn(empty), [owner]);
    for (const command of [skip, recover]) {
      await succeed(...command, data);
      assert.deepEqual(ownersIn(data), [owner], command[0]);
    }
  });

  test("the volume may belong to root, and the log may be on another one", async () => {
    using folder = new TemporaryFolder();
    const { data } = await stoppedMember(folder);
    const wal = join(folder.path, "wal");
    renameSync(join(data, "wal"), wal);
    symlinkSync(wal, join(data, "wal"));
    lchownSync(join(data, "wal"), uid, gid);
    chownSync(data, 0, gid);
    await succeed(...recover, data);
    assert.deepEqual([ownersIn(wal), ownersIn(join(data, "snapshots"))], [[owner], [owner]]);
  });

  test("a link of that user to a directory of root is refused", async () => {
    using folder = new TemporaryFolder();
    const { data, backup } = await stoppedMember(folder);
    const [foreign, link] = [join(folder.path, "foreign"), join(data, "wal/link")];
    mkdirSync(foreign);
    symlinkSync(foreign, link);
    lchownSync(link, uid, gid);
    for (const args of [
      [...skip, data],
      [...recover, data],
      ["check", "--repair", data],
      ["restore", backup, "--data", link],
      ["restore", backup, "--data", join(link, "n1")],
    ]) {
      const { code, stderr } = await runKvorum(args);
      assert.match(
        stderr,
        /nothing was changed: .*link is a symbolic link of user 61234 to a file of user 0/,
      );
      assert.equal(code, 1);
    }
    assert.deepEqual([readdirSync(foreign), statSync(foreign).uid], [[], 0]);
  });
});
