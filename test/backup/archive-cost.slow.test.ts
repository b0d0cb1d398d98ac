import assert from "node:assert/strict";
import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { encodeArchive } from "../../src/log/archive/archive-file.ts";
import { archiveName, parseArchiveName } from "../../src/log/archive/archive-name.ts";
import { ArchiveStore } from "../../src/node/backups/archive-store.ts";
import { LogArchiver } from "../../src/node/backups/log-archiver.ts";
import {
  type BackupParts,
  type BackupPlan,
  ScheduledBackups,
} from "../../src/node/backups/scheduled-backups.ts";
import type { Clock } from "../../src/platform/clock.ts";
import { sleep } from "../../src/platform/clock.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import { s3AccessOf } from "../../src/platform/s3/location.ts";
import { S3Requests } from "../../src/platform/s3/requests.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { DurableRun } from "../support/replica/durable-run.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { SteppedTime } from "../support/stepped-time.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** A bucket whose keys are computed, because a month of files would take minutes to create. */
interface Bucket {
  readonly count: number;
  keyAt(at: number): string;
  answer(method: string, key: string, body: Buffer): Buffer | undefined;
}

/** Serves a bucket, and records the method of each request. */
async function serve(t: TestContext, bucket: Bucket, requests: string[]): Promise<BackupPlan> {
  function list(prefix: string, after: string): string {
    let [at, high] = [0, bucket.count];
    while (at < high) {
      const middle = (at + high) >> 1;
      if (bucket.keyAt(middle) <= after) at = middle + 1;
      else high = middle;
    }
    const keys = Array.from({ length: Math.min(1001, bucket.count - at) }, (_, n) =>
      bucket.keyAt(at + n),
    ).filter((key) => key.startsWith(prefix));
    const token = keys.length > 1000 ? `<NextContinuationToken>${keys[999]}</NextContinuationToken>` : "";
    return (
      token +
      keys
        .slice(0, 1000)
        .map((key) => `<Contents><Key>${key}</Key></Contents>`)
        .join("")
    );
  }
  const server = createServer(async (request, response) => {
    const { pathname, searchParams: query } = new URL(request.url!, "http://bucket");
    const [key, prefix] = [pathname.slice("/backups/".length), query.get("prefix") ?? ""];
    requests.push(key === "" ? "LIST" : request.method!);
    if (key === "")
      response.end(list(prefix, query.get("continuation-token") ?? query.get("start-after") ?? prefix));
    else response.end(bucket.answer(request.method!, key, await buffer(request)));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  const AWS_ENDPOINT_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = s3AccessOf({ AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret", AWS_ENDPOINT_URL });
  return { directory: "s3://backups", access, everyMs: 86_400_000, keep: 7, logEveryMs: 5_000 };
}

function partsOf({ durable }: DurableRun, clock: Clock): BackupParts {
  const { replica, history } = durable;
  return { disk: new SimDisk(), clock, logger: silentLogger, replica, nodeId: "n2", history: () => history };
}

test("a few requests find the end of a month of files from three members", async (t) => {
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.die());
  const writer = { nodeId: "n2", clusterId: "c".repeat(32), group: 0 };
  const files = 30 * 17_280;
  for (const [entriesPerFile, missedEntries, requestsMax] of [
    [1, 0, 2],
    [50_000, 50_000, 4],
    [1, 10_000_000, 20],
    [1, -2_000, 4],
  ] as const) {
    const requests: string[] = [];
    const bucket: Bucket = {
      count: 3 * files,
      keyAt(at) {
        const previousIndex = (at % files) * entriesPerFile;
        const range = { previousIndex, lastIndex: previousIndex + entriesPerFile, coveredWallMs: at };
        return `log/${archiveName({ ...writer, ...range, nodeId: `n${1 + Math.floor(at / files)}` })}`;
      },
      answer(_, key) {
        const header = {
          ...parseArchiveName(key.slice("log/".length))!,
          previousTerm: 1,
          lastTerm: 1,
          skipped: [],
        };
        return encodeArchive({ header, entries: [] });
      },
    };
    const store = new ArchiveStore(await serve(t, bucket, requests), partsOf(run, run.clock));
    const last = await store.resume(writer, files * entriesPerFile + missedEntries);
    assert.deepEqual([last?.nodeId, last?.lastIndex], ["n2", files * entriesPerFile]);
    assert.ok(requests.length <= requestsMax, `${requests}`);
  }
});

test("a server that lists by modification time causes no gap", s3Server, async (t) => {
  await using server = await S3Server.start("backups");
  const run = await DurableRun.start(new SimDisk());
  t.after(() => run.die());
  const writer = { nodeId: "n2", clusterId: "c".repeat(32), group: 0 };
  const fields = { ...writer, previousTerm: 1, lastTerm: 1, coveredWallMs: 0, skipped: [] };
  mkdirSync(join(server.path, "backups/log"));
  for (let index = 0; index < 1100; index++) {
    const header = { ...fields, previousIndex: index, lastIndex: index + 1 };
    const file = join(server.path, "backups/log", archiveName(header));
    writeFileSync(file, encodeArchive({ header, entries: [] }));
    // One file was archived again after it was lost.
    if (index !== 700) utimesSync(file, 1e9 + index, 1e9 + index);
  }
  const plan = { directory: "s3://backups", access: s3AccessOf(server.environment), everyMs: 1, keep: 1 };
  const store = new ArchiveStore(plan, partsOf(run, run.clock));
  assert.equal((await store.resume(writer, 1100))?.lastIndex, 1100);
  assert.equal(await store.coveredIndex(writer, 0, 1100), 1100);
});

for (const ttl of [[], ["EX", "1000"]])
  test(`an idle member ${ttl.length > 0 ? "with" : "without"} TTLs sends at most two requests a minute`, async (t) => {
    using _ = lowerLimits({ idleTimeEntryMs: 10 });
    const cluster = await ClusterRun.start(["n1", "n2"], { isArchived: true });
    t.after(() => cluster.close());
    const run = cluster.nodes.get(await cluster.leader())!;
    const objects = new Map<string, Buffer>();
    const requests: string[] = [];
    const bucket: Bucket = {
      get count() {
        return objects.size;
      },
      keyAt: (at) => [...objects.keys()].sort()[at]!,
      answer(method, key, body) {
        if (method === "PUT") objects.set(key, body);
        if (method === "DELETE") objects.delete(key);
        return method === "GET" ? objects.get(key) : undefined;
      },
    };
    const plan = await serve(t, bucket, requests);
    const { retrying } = S3Requests.prototype;
    t.mock.method(
      S3Requests.prototype,
      "retrying",
      function (this: S3Requests, attempt: () => Promise<unknown>) {
        return retrying.call(this, () => cluster.time.pauseFor(attempt()));
      },
    );
    const time = new SteppedTime();
    const parts = partsOf(run, time.newClock());
    const backups = new ScheduledBackups(plan, parts);
    const archiver = new LogArchiver(plan, 5_000, { ...parts, backups });
    async function pass(intervals: number): Promise<void> {
      for (let count = 0; count < intervals; count++) {
        await time.step(5_000);
        await until(async () => {
          await sleep(cluster.time, 20);
          await time.step(10);
          return archiver.lagMs < 5_000;
        });
      }
    }
    await pass(30);
    await run.client().call("SET", "key", "written", ...ttl);
    await pass(1);
    assert.ok([...objects.values()].some((bytes) => bytes.includes("written")));
    await pass(2);
    requests.length = 0;
    const startMs = time.monotonicMs;
    await pass(120);
    assert.ok(requests.length <= (2 * (time.monotonicMs - startMs)) / 60_000, `${requests}`);
    assert.ok(requests.includes("PUT") && archiver.isOk && backups.isOk, `${requests}`);
    await Promise.all([archiver.close(false), backups.close()]);
  });
