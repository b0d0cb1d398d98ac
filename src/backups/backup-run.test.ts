import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { emptyBackup } from "../../test/backup/empty-backup.ts";
import { BadServer } from "../../test/support/clients/bad-server.ts";
import { TemporaryFolder } from "../../test/support/temporary-folder.ts";
import { unsplit } from "../engine/state/shard/ownership.ts";
import { BackupRun } from "./backup-run.ts";

const [ownCluster, otherCluster] = ["a".repeat(32), "b".repeat(32)];

/** Starts a mock member of shard 0 or 1. Its backup names `peers` as the members of shard 1. */
async function startMember(clusterId: string, shard: number, ...peers: BadServer[]): Promise<BadServer> {
  const ownership = { ...unsplit, shard, first: 8_192 * shard, last: 8_192 * shard + 8_191 };
  const members = peers.map(({ address }, i) => ({
    id: `n${i}`,
    isVoter: true,
    client: address,
    peer: address,
  }));
  const locations = [{ shard: 1, first: 8_192, ticket: 1, members }];
  const bytes = await emptyBackup({ clusterId, sharding: { ownership, locations } });
  return BadServer.start(([command, subcommand], socket) => {
    if (command === "HELLO") return undefined;
    if (command !== "BACKUP") return "-ERR unknown command";
    if (subcommand === "BEGIN") return new Map(Object.entries({ id: 1, bytes: bytes.length }));
    if (subcommand === "END") return "+OK";
    socket.write(`$${bytes.length}\r\n${bytes.toString("latin1")}\r\n`, "latin1");
    return undefined;
  });
}

function newRun(folder: TemporaryFolder, { port }: BadServer, onUpdate = (): void => {}): BackupRun {
  return new BackupRun({
    file: join(folder.path, "a.kvorum"),
    target: { addresses: [{ host: "127.0.0.1", port }], username: undefined, password: undefined, db: 0 },
    isForced: false,
    allowsStale: false,
    progress: { async begin() {}, update: onUpdate, stop() {} },
  });
}

test("a download from another cluster or shard is deleted, and the next member is tried", async () => {
  using folder = new TemporaryFolder();
  await using foreign = await startMember(otherCluster, 1);
  await using wrongShard = await startMember(ownCluster, 0);
  await using member = await startMember(ownCluster, 1);
  await using home = await startMember(ownCluster, 0, foreign, wrongShard, member);
  await newRun(folder, home).save();
  assert.deepEqual(readdirSync(folder.path).sort(), ["a.shard-0.kvorum", "a.shard-1.kvorum"]);
});

test("an aborted backup deletes the shards that it has already downloaded", async () => {
  using folder = new TemporaryFolder();
  await using member = await startMember(ownCluster, 1);
  await using home = await startMember(ownCluster, 0, member);
  const run = newRun(folder, home, () => {
    if (member.connections > 0) run.abort("interrupted");
  });
  await assert.rejects(run.save(), /interrupted/);
  assert.deepEqual(readdirSync(folder.path), []);
});
