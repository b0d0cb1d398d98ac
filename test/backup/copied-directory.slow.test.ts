import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, renameSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { startNode } from "../../src/node/index.ts";
import { runKvorum } from "../support/command-line.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

/** Data directories that share a backup directory. */
class Directories extends TemporaryFolder {
  readonly backupDir = this.pathOf("backups");
  readonly warnings: string[] = [];
  #restores = 0;

  pathOf(name: string): string {
    return join(this.path, name);
  }

  /** Returns the backups and archive files whose names start with `prefix`. */
  files(prefix = ""): string[] {
    return [this.backupDir, join(this.backupDir, "log")]
      .flatMap((path) => (existsSync(path) ? readdirSync(path).map((name) => join(path, name)) : []))
      .filter((file) => basename(file).startsWith(prefix) && /\.kv(?:orum|log)$/.test(file));
  }

  backups(prefix = ""): string[] {
    return this.files(prefix).filter((file) => file.endsWith(".kvorum"));
  }

  copy(from: string, to: string): void {
    cpSync(this.pathOf(from), this.pathOf(to), { recursive: true });
  }

  /** Runs a node, which sets the key "writer" to the name of its directory once it archives its log. */
  async run(name: string, writes = 1): Promise<void> {
    const before = this.files();
    const logger = { error: (text: string) => this.warnings.push(text), info() {}, debug() {} };
    const settings = { backupDir: this.backupDir, backupLogInterval: 1, backupKeep: 1, logger };
    await using node = await startNode({ data: this.pathOf(name), loglevel: "error", ...settings });
    await until(() => this.files().some((file) => file.endsWith(".kvlog") && !before.includes(file)));
    await using client = new KvClient(node.address);
    for (let count = 0; count < writes; count++) await client.set("writer", name);
  }

  /** Returns the value of "writer" in the result of a restore. */
  async restore(source: string, ...args: string[]): Promise<unknown> {
    const data = this.pathOf(`restored-${this.#restores++}`);
    const { code, stderr } = await runKvorum(["restore", source, "--data", data, ...args]);
    assert.equal(code, 0, stderr);
    await using node = await startNode({ data });
    await using client = new KvClient(node.address);
    return await client.get("writer");
  }

  async assertRefused(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await runKvorum(args);
    assert.equal(code, 1, stdout + stderr);
    assert.match(stderr, /the backups of n1 have diverged/);
    assert.doesNotMatch(stdout, /missing|recoverable from/);
    return stderr;
  }
}

const latest = ["--until", "latest"];

for (const order of [
  ["copy", "original"],
  ["original", "copy"],
])
  test(`a restore refuses diverged series, and its advice works: ${order.join(", then ")}`, async () => {
    using all = new Directories();
    await all.run("original");
    all.copy("original", "copy");
    const ofOriginal = all.backups();
    for (const name of order) await all.run(name, name === "copy" ? 6 : 1);
    assert.deepEqual(all.backups("n1-"), ofOriginal, "only the archive shows that the original kept running");

    const restore = ["restore", all.backupDir, "--data", all.pathOf("refused")];
    await all.assertRefused("check", all.backupDir);
    await all.assertRefused("dump-log", all.backupDir);
    await all.assertRefused(...restore);
    const refusal = await all.assertRefused(...restore, ...latest);
    const named = Array.from(refusal.matchAll(/newest backup (.*)/g), (match) => match[1]!);
    assert.equal(await all.restore(named[0]!, ...latest), "original");
    assert.equal(await all.restore(named[1]!, ...latest), "copy");

    const before = all.backups();
    await all.run("other");
    const other = all.backups().find((file) => !before.includes(file))!;
    const clusterId = /[0-9a-f]{32}/.exec(basename(other))![0];
    assert.equal(await all.restore(all.backupDir, ...latest, "--cluster-id", clusterId), "other");

    for (const file of all.files())
      if (/^copy-/.test(basename(file)) || file.includes(clusterId)) rmSync(file);
    assert.equal(await all.restore(all.backupDir, ...latest), "original");
  });

test("a directory that was moved twice has one history, and warns once after each move", async () => {
  using all = new Directories();
  await all.run("first");
  all.copy("first", "second");
  await all.run("second");
  all.copy("second", "third");
  await all.run("third");
  renameSync(all.pathOf("third"), all.pathOf("renamed"));
  await all.run("renamed");
  assert.equal(all.backups().length, 3);
  assert.equal(all.warnings.length, 2, all.warnings.join("\n"));
  for (const warning of all.warnings) assert.match(warning, /new series, copy-.* no longer prunes n1-\*/);
  assert.equal(await all.restore(all.backupDir, ...latest), "renamed");
  const { code, stderr } = await runKvorum(["check", all.backupDir]);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /warning: backups named copy-\* are from a data directory that was moved or copied/);
});
