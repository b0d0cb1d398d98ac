import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { LiveServer } from "../../test/support/server/live-server.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { DestinationKeys } from "./destination-keys.ts";
import { type KeySource, KeyTransfer } from "./redis/key-transfer.ts";
import { ImportReport } from "./report.ts";

/** Starts a server with one key in database 0. */
async function start(t: TestContext): Promise<DestinationKeys> {
  const node = await LiveServer.start({ databases: 2 });
  const addresses = [{ host: "127.0.0.1", port: node.port }];
  const cluster = new DestinationKeys({ addresses, username: undefined, password: undefined, db: 0 });
  t.after(() => cluster.close().then(() => node[Symbol.asyncDispose]()));
  await cluster.ask(0, ["RPUSH", "list", "a", "b"]);
  return cluster;
}

/** Returns a function that reports, for each file opened since this call, whether it still exists. */
function watchFiles(t: TestContext): () => boolean[] {
  const { mock } = t.mock.method(systemDisk, "open");
  return () => mock.calls.map(({ arguments: [path] }) => existsSync(path));
}

test("an import deletes its spool after one pass, after two passes and after a failure", async (t) => {
  const cluster = await start(t);
  const filesExist = watchFiles(t);
  const bars = { async begin() {}, update() {}, stop() {} };
  const report = new ImportReport();
  const parts = { name: "", options: {}, isMirror: false, cluster, report, bars };
  const source: KeySource = {
    isWhole: false,
    databases: async () => new Map([[1, 1]]),
    hasDatabase: async () => true,
    open: () => (words) => cluster.ask(0, words),
    keys: () => cluster.keys(0),
    writes: async () => "unchanged",
  };
  await new KeyTransfer(parts, source).copy();
  assert.equal(report.copied, 1);
  assert.deepEqual(filesExist(), [false]);

  await new KeyTransfer(parts, { ...source, writes: async () => undefined }).copy();
  assert.deepEqual(filesExist(), [false, false]);

  const open = () => () => Promise.reject(new Error("connection lost"));
  await assert.rejects(new KeyTransfer(parts, { ...source, open }).copy(), /connection lost/);
  assert.deepEqual(filesExist(), [false, false, false]);
});
