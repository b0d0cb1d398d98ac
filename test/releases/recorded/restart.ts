import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { engineVersionMax } from "../../../src/engine/version.ts";
import { runKvorum } from "../../support/command-line.ts";
import { ShardedProcesses } from "../../support/sharded-processes.ts";
import { outputOf } from "../../support/sharded-tools.ts";
import { subnets } from "../../support/subnet.ts";
import { password, repliesAt } from "./data.ts";
import { fileOf, nameOf, type Recording, type Replies, since } from "./recordings.ts";

/** Declares a test that restores the backups of a recording, and starts its cluster. */
export function testRestart(recording: Recording): void {
  test(`a killed cluster of ${nameOf(recording)}`, subnets, async (t) => {
    const { release, shards } = recording;
    await using cluster = new ShardedProcesses({ shards });
    const folder = cluster.directoryOf(".");
    execFileSync("tar", ["-xf", fileOf(recording), "-C", folder]);
    const replies = JSON.parse(readFileSync(join(folder, "replies.json"), "utf8")) as Replies;

    const restored = async (source: string, ...flags: string[]): Promise<string[]> => {
      await using copy = new ShardedProcesses({ machines: 1, shards });
      outputOf(
        await runKvorum(["restore", join(folder, source), "--data", copy.directoryOf("n1"), ...flags]),
      );
      copy.startMachine("n1");
      return await repliesAt(copy.addressOf(), replies.reads);
    };

    await t.test("its backup is restored", async () => {
      assert.deepEqual(await restored("backup"), replies.atBackup);
    });
    if (release.engineVersion >= since.archives)
      await t.test("its archive is restored up to a time", async () => {
        assert.deepEqual(await restored("archive", "--until", replies.restorePoint), replies.atRestorePoint);
      });
    if (release.engineVersion >= since.shards && shards === 0)
      await t.test(
        "a member's directory is restored up to a time, and listed without passwords",
        async () => {
          assert.deepEqual(await restored("n2", "--until", replies.restorePoint), replies.atRestorePoint);
          const log = outputOf(await runKvorum(["dump-log", cluster.directoryOf("n1")]));
          assert.match(log, /INCRBY/);
          assert.ok(!log.includes(password));
        },
      );
    await t.test("it starts with all data, and is upgraded", async () => {
      for (const id of cluster.founders) cluster.startMachine(id);
      const upgraded = `upgraded to engine version ${engineVersionMax}:`;
      for (const [id, machine] of cluster.machines) {
        await cluster.until(() => machine.stderr.split(upgraded).length > Math.max(1, shards));
        assert.deepEqual(await repliesAt(cluster.addressOf(id), replies.reads), replies.atKill);
      }
      const writes = ["INCR {a}new", "INCR {b}new"];
      assert.deepEqual(await repliesAt(cluster.addressOf("n2"), writes), ["1", "1"]);
    });
  });
}
