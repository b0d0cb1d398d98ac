import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { encodeEntry } from "../../src/engine/executor/batch.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { encodeArchive } from "../../src/log/archive/archive-file.ts";
import { archiveName, parseArchiveName } from "../../src/log/archive/archive-name.ts";
import { entryKinds } from "../../src/log/entry.ts";
import { backupName } from "../../src/log/snapshots/backup-name.ts";
import { systemClock as clock } from "../../src/platform/clock.ts";
import { systemDisk as disk } from "../../src/platform/disk/disk-system.ts";
import type { Entry } from "../../src/raft/types.ts";
import { Applier } from "../../src/replica/apply/applier.ts";
import { encodeCall } from "../../src/replica/caller.ts";
import { writeState } from "../../src/replica/snapshots/state-file.ts";
import { replayedMetaOf } from "../../src/replica/snapshots/state-meta.ts";
import { runKvorum } from "../support/command-line.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { testSize } from "../support/test-size.ts";

/** Generated archives, in which each member has one file with one entry for every five seconds. */

const perDay = 17_280;
const startMs = Date.now() - 40 * 86_400_000;
const timeOf = (index: number): number => startMs + index * 5_000;
const [former, current] = ["a".repeat(32), "b".repeat(32)];

function entryAt(index: number, value = "1"): Entry {
  const payload = Buffer.from(encodeEntry(timeOf(index), encodeCall(["SET", `key:${index}`, value])));
  return { index, term: 1, kind: entryKinds.commands, payload };
}

function logName(nodeId: string, clusterId: string, lastIndex: number): string {
  return archiveName({
    nodeId,
    clusterId,
    group: 0,
    previousIndex: lastIndex - 1,
    lastIndex,
    coveredWallMs: timeOf(lastIndex),
  });
}

function logContent(name: string): Buffer {
  const header = { ...parseArchiveName(name)!, previousTerm: 1, lastTerm: 1, skipped: [] };
  return encodeArchive({ header, entries: [entryAt(header.lastIndex)] });
}

/** Writes a backup of 3 MB with one key, by default under the name that earlier releases gave it. */
async function backUp(
  directory: string,
  clusterId: string,
  index: number,
  name = backupName("n1", timeOf(index)),
): Promise<void> {
  const hashKey = [1, 2] as const;
  const engine = new Engine(hashKey);
  engine.raiseVersion(engineVersionMax);
  new Applier(engine, clock).applyEntry(entryAt(index, "x".repeat(3e6)));
  const meta = replayedMetaOf(clock, { clusterId, hashKey }, engine, { index, term: 1 });
  await writeState({ disk, directory, clock }, { engine, meta }, name);
}

/** Serves the backups in `directory` and `count` archived files of each of three members, and records the traffic. */
async function serve(t: TestContext, directory: string, count: number) {
  const traffic = { connections: 0, pages: 0, backupBytes: 0, logs: [] as string[] };
  // Not every server lists in the order of the names.
  const keyAt = (at: number): string => `log/${logName(`n${3 - (at % 3)}`, former, 1 + Math.floor(at / 3))}`;
  function pageFrom(at: number): string[] {
    traffic.pages++;
    return Array.from({ length: Math.min(1000, 3 * count - at) }, (_, offset) => keyAt(at + offset));
  }
  const server = createServer(({ url, headers }, response) => {
    const { pathname, searchParams: query } = new URL(url!, "http://localhost");
    const name = pathname.split("/").at(-1)!;
    if (name === "") {
      const at = Number(query.get("continuation-token"));
      const keys = query.get("prefix") ? pageFrom(at) : readdirSync(directory);
      const more = keys.length < 1000 ? "" : `<NextContinuationToken>${at + 1000}</NextContinuationToken>`;
      return response.end(
        more + keys.map((key) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`).join(""),
      );
    }
    const isLog = name.endsWith(".kvlog");
    const content = isLog ? logContent(name) : readFileSync(join(directory, name));
    const [from = 0, to = content.length] = headers.range!.match(/\d+/g)!.map(Number);
    const part = content.subarray(from, to + 1);
    if (isLog) traffic.logs.push(name);
    else traffic.backupBytes += part.length;
    return response
      .writeHead(206, { "content-range": `bytes ${from}-${from + part.length - 1}/${content.length}` })
      .end(part);
  });
  server.on("connection", () => traffic.connections++).keepAliveTimeout = 0;
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    traffic,
    environment: { AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret", AWS_ENDPOINT_URL_S3: endpoint },
  };
}

test("a restore downloads each object once, over few connections and with a small heap", async (t) => {
  using backups = new TemporaryFolder();
  using data = new TemporaryFolder();
  const count = testSize(2, 30) * perDay;
  await backUp(backups.path, former, count - 200);
  const { traffic, environment } = await serve(t, backups.path, count);
  async function restore(name: string, ...args: readonly string[]): Promise<string> {
    traffic.backupBytes = 0;
    const options = { environment, nodeOptions: [`--max-old-space-size=${testSize(56, 256)}`] };
    const { code, stdout, stderr } = await runKvorum(
      ["restore", "s3://backups", "--data", join(data.path, name), ...args],
      options,
    );
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stderr, /warning/i);
    assert.doesNotMatch(String(readdirSync(join(data.path, name))), /\.kvorum\b(?!-)/);
    // The first MiB is also read to choose the backup.
    assert.ok(traffic.backupBytes < 4.1e6, `${traffic.backupBytes} bytes`);
    return stdout;
  }
  assert.match(await restore("newest"), /^restored 1 keys/);
  assert.equal(traffic.pages, 1);
  assert.match(
    await restore("replayed", "--until", new Date(timeOf(count - 100)).toISOString()),
    /^restored 101 keys/,
  );
  assert.deepEqual([traffic.logs.length, new Set(traffic.logs).size], [603, 603]);
  assert.ok(traffic.connections < 60, `${traffic.connections} connections`);
});

for (const isS3 of [false, true])
  test(
    `remove-backups deletes only a former cluster from a ${isS3 ? "bucket" : "directory"}`,
    isS3 ? s3Server : {},
    async () => {
      using folder = new TemporaryFolder();
      await using s3 = isS3 ? await S3Server.start("backups") : undefined;
      const directory = join((s3 ?? folder).path, "backups");
      const files = (): string[] => readdirSync(directory, { recursive: true, encoding: "utf8" }).sort();
      const addLog = (name: string): void => writeFileSync(join(directory, "log", name), logContent(name));
      async function run(expected: number, command: string, ...args: readonly string[]): Promise<string> {
        const { code, stdout, stderr } = await runKvorum(
          [command, isS3 ? "s3://backups" : directory, ...args],
          { environment: s3?.environment ?? {} },
        );
        assert.equal(code, expected, stderr);
        return stdout + stderr;
      }
      const remove = (code: number, ...args: readonly string[]) =>
        run(code, "remove-backups", "--cluster-id", ...args);
      mkdirSync(join(directory, "log"), { recursive: true });
      writeFileSync(join(directory, "log/notes.txt"), "x");
      await backUp(directory, former, 1, "manual.kvorum");
      await backUp(directory, current, perDay);
      addLog(logName("n1", current, perDay + 1));
      const kept = files();
      await backUp(directory, former, 2);
      for (let index = 2; index < 40; index++) addLog(logName("n1", former, index));
      writeFileSync(
        join(directory, `${backupName("n1", timeOf(3), { clusterId: former, group: 1 })}.partial`),
        "x",
      );
      assert.equal((await run(0, "check")).match(/: valid/g)!.length, 2);
      assert.doesNotMatch(await run(0, "check", "--cluster-id", "b"), /aaaa/);
      assert.match(await remove(2, "aaaa", "--yes"), /full ID.*a: 1 keys.*b: 1 keys/s);
      assert.match(await remove(2, former), /pass --yes/);
      assert.match(await remove(1, current, "--yes"), /no other cluster has newer files/);
      assert.match(await remove(0, former, "--yes"), /^deleted 40 files.*kept \S+manual/s);
      assert.deepEqual(files(), kept);
      // Its last backup is 10 days old, but its backups are 29 days apart.
      await backUp(directory, current, 30 * perDay);
      assert.match(await remove(1, current, "--yes"), /as recently as/);
      assert.match(await remove(0, current, "--yes", "--force"), /^deleted 3 files/);
      assert.ok(existsSync(join(directory, "manual.kvorum")));
    },
  );
