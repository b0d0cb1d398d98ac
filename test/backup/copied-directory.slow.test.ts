import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { locateBackups } from "../../src/backups/locate.ts";
import { chooseBackups } from "../../src/backups/newest.ts";
import { readArchiveHistories } from "../../src/backups/replay/archive-history.ts";
import { startNode } from "../../src/node/index.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

test("a copy of a data directory keeps its backups apart from those of the original", async () => {
  using folder = new TemporaryFolder();
  const pathOf = (name: string): string => join(folder.path, name);
  const backupDir = pathOf("backups");
  const filesIn = (path: string, end: string): string[] =>
    existsSync(path) ? readdirSync(path).filter((name) => name.endsWith(end)) : [];
  const backups = (): string[] => filesIn(backupDir, ".kvorum");
  const all = (): string[] => [...backups(), ...filesIn(join(backupDir, "log"), ".kvlog")];
  const newest = async (): Promise<string> =>
    basename((await chooseBackups(await locateBackups(backupDir), async () => {}))[0]!);
  /** Runs a node until it has written a backup, and pruned it in favor of later ones. */
  async function run(name: string): Promise<void> {
    const before = backups();
    const settings = { backupDir, backupInterval: 1, backupLogInterval: 1, backupKeep: 1 };
    await using _ = await startNode({ data: pathOf(name), ...settings });
    let first: string | undefined;
    await until(() => {
      first ??= backups().find((file) => !before.includes(file));
      return first !== undefined && !backups().includes(first);
    });
  }

  await run("original");
  cpSync(pathOf("original"), pathOf("copy"), { recursive: true });
  const ofOriginal = all();
  await run("copy");
  assert.deepEqual(
    ofOriginal.filter((name) => !all().includes(name)),
    [],
  );
  assert.match(await newest(), /^copy-/, "the directory may have been moved");

  renameSync(pathOf("original"), pathOf("renamed"));
  await run("renamed");
  assert.ok(!backups().some((name) => ofOriginal.includes(name)));
  assert.match(await newest(), /^n1-/);

  // Only a backup of the copy from before those of the original shows that both were running.
  const earlier = backups().find((name) => name.startsWith("copy-"))!;
  cpSync(join(backupDir, earlier), pathOf(earlier));
  await run("copy");
  cpSync(pathOf(earlier), join(backupDir, earlier));
  const refusal = /different copies of the data directory of n1/;
  await assert.rejects(newest, refusal);
  await assert.rejects(readArchiveHistories(await locateBackups(backupDir)), refusal);
});
