import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

test(
  "backups are uploaded to an S3 bucket, the oldest are removed, and a cluster is restored from there",
  s3Server,
  async () => {
    using folder = new TemporaryFolder();
    await using server = await S3Server.start("backups");
    const { environment } = server;
    const kept = join(server.path, "backups", "a folder");
    mkdirSync(kept);
    writeFileSync(join(kept, "notes.txt"), "of somebody else");
    const empty = ["write-test", "n1-1999-01-01T00-00-00.000Z.kvorum"];
    for (const name of empty) writeFileSync(join(kept, name), "");
    const own = (): string[] => readdirSync(kept).filter((name) => /^n1-2.*\.kvorum$/.test(name));
    // More data than fits in one part of a multipart upload.
    const long = randomBytes(4_500_000).toString("hex");
    {
      const options = ["--data", join(folder.path, "n1"), "--backup-dir", "s3://backups/a folder"];
      const often = ["--backup-interval", "1", "--backup-keep", "2"];
      await using node = await SpawnedNode.startWith({ environment }, ...options, ...often);
      await using client = await RawClient.connect(node.port);
      await client.call("SET", "long", long);
      await node.running.sees(/backup n1-\S+\.kvorum: 1 keys/, "stderr");
      const first = own();
      await until(() => !own().some((name) => first.includes(name)), 50);
      assert.match(String(await client.call("INFO", "persistence")), /^backup_last_status:ok\r$/m);
    }
    for (const name of ["notes.txt", ...empty]) assert.ok(readdirSync(kept).includes(name), name);
    const newest = own().sort().at(-1);
    const data = join(folder.path, "restored");
    const restore = (name: string) =>
      runKvorum(["restore", `s3://backups/a folder/${name}`, "--data", data], { environment });
    const gone = await restore("n1-gone.kvorum");
    assert.match(gone.stderr, /^kvorum: http:\S+ refuses s3:\/\/backups: NoSuchKey/);
    for (const url of ["a folder", "a folder/", `a folder/${newest}`]) {
      const { stdout, stderr } = await runKvorum(["check", `s3://backups/${url}`], { environment });
      assert.ok(stdout.startsWith(`s3://backups/a folder/${newest}: valid; a backup with 1 keys`), stderr);
    }
    assert.match(
      (await runKvorum(["check", "s3://backups"], { environment })).stderr,
      /there is no backup in/,
    );
    const { code, stderr } = await restore("");
    assert.equal(code, 0, stderr);
    await using node = await SpawnedNode.startIn(data);
    await using client = await RawClient.connect(node.port);
    assert.ok(String(await client.call("GET", "long")) === long);
  },
);

test(
  "sending a backup to a client or to S3 adds less than 64 MB to the node's memory",
  s3Server,
  async () => {
    using folder = new TemporaryFolder();
    await using server = await S3Server.start();
    const options = [
      "--data",
      join(folder.path, "n1"),
      "--backup-dir",
      "s3://late",
      "--backup-interval",
      "1",
    ];
    await using node = await SpawnedNode.startWith({ environment: server.environment }, ...options);
    await using client = await RawClient.connect(node.port);
    for (let i = 0; i < 100; i++) await client.call("SETRANGE", `key${i}`, 1_000_000, "x");
    await node.running.sees(/NoSuchBucket/, "stderr");
    const before = node.peakBytes;
    const { code, stderr } = await runKvorum([
      "backup",
      join(folder.path, "file"),
      "-c",
      `127.0.0.1:${node.port}`,
    ]);
    assert.equal(code, 0, stderr);
    mkdirSync(join(server.path, "late"));
    await node.running.sees(/backup n1-\S+: 100 keys.*work again/s, "stderr");
    assert.ok(node.peakBytes - before < 64e6, `${node.peakBytes - before} bytes`);
  },
);

test(
  "a failed upload is reported in the log, the metrics and INFO, and the node keeps running",
  s3Server,
  async () => {
    using folder = new TemporaryFolder();
    await using server = await S3Server.start();
    const port = await reservePort();
    const failureOf = async (
      bucket: string,
      environment: Readonly<Record<string, string>>,
    ): Promise<string> => {
      const data = ["--data", join(folder.path, bucket)];
      const options = [...data, "--backup-dir", `s3://${bucket}`, "--backup-interval", "1"];
      const how = { environment: { ...server.environment, ...environment } };
      await using node = await SpawnedNode.startWith(how, ...options, "--http-listen", `127.0.0.1:${port}`);
      const log = await node.running.sees(/the backup into s3:\/\/\S+ failed: .*/, "stderr");
      assert.match(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text(), /^kvorum_backup_ok 0$/m);
      await using client = await RawClient.connect(node.port);
      assert.match(String(await client.call("INFO", "persistence")), /^backup_last_status:err\r$/m);
      assert.equal(await client.call("SET", "key", "value"), "OK");
      return log;
    };
    assert.match(await failureOf("missing", {}), /NoSuchBucket: .*: create the bucket first/);
    const wrong = { AWS_SECRET_ACCESS_KEY: "wrong" };
    assert.match(
      await failureOf("wrong-key", wrong),
      /SignatureDoesNotMatch: .*: check AWS_SECRET_ACCESS_KEY/,
    );
  },
);
