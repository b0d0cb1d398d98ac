import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { snippetsOf } from "./snippets.ts";
import { startWorker } from "./workers.ts";

const root = join(import.meta.dirname, "../../..");
const read = (page: string): string => readFileSync(join(root, `docs/guides/${page}.md`), "utf8");

test("the snippets of the client's guides compile as strict TypeScript", () => {
  using project = new TemporaryFolder();
  mkdirSync(join(project.path, "node_modules"));
  symlinkSync(root, join(project.path, "node_modules/kvorum"), "junction");
  for (const name of ["@types", "zod"])
    symlinkSync(join(root, "node_modules", name), join(project.path, "node_modules", name), "junction");
  for (const page of ["client", "jobs", "recipes"])
    for (const { line, code } of snippetsOf(read(page)))
      writeFileSync(join(project.path, `${page}-${line}.mts`), code);
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: "nodenext",
    types: ["node"],
  };
  writeFileSync(join(project.path, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const args = [join(root, "node_modules/typescript/bin/tsc"), "-p", project.path];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.deepEqual([stdout, status], ["", 0]);
});

test("the guide's ACL rule allows everything that a producer, a worker and an operator do with a queue", async () => {
  await using node = await LiveServer.start();
  await using admin = new KvClient(`127.0.0.1:${node.port}`);
  await admin.call(
    "ACL",
    "SETUSER",
    ...read("jobs")
      .match(/^ {4}ACL SETUSER (.*)/m)![1]!
      .split(" "),
  );
  await using client = new KvClient(`127.0.0.1:${node.port}`, { username: "mailer", password: "secret" });
  const jobs = client.jobs<string>("mails");
  await admin.call("XGROUP", "CREATE", "mails", "retired", "0", "MKSTREAM");
  const later = await jobs.add("later", { delay: 60_000 });
  await jobs.add("fails twice");
  let attempts = 0;
  await using _ = startWorker(
    client,
    "mails",
    async (job) => {
      assert.ok(++attempts > 2);
      await job.done((tx) => tx.increment("mails:sent"));
    },
    { backoff: [10] },
  );
  await until(async () => (await jobs.counts("g")).dead === 1);
  for await (const { id } of jobs.deadLetters) assert.ok(await jobs.retry(id));
  assert.ok(await jobs.cancel(later));
  await until(async () => (await client.get("mails:sent")) === "1");
  await admin.call("XGROUP", "DESTROY", "mails", "retired");
  await client.call("XTRIM", "mails", "MAXLEN", "0", "ACKED");
  assert.equal(await jobs.size(), 0);
  assert.deepEqual(await admin.call("ACL", "LOG"), []);
});
