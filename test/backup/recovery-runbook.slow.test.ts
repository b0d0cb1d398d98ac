import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { program, Running } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const page = readFileSync(join(import.meta.dirname, "../../../docs/operations/recovery.md"), "utf8");
const runbook = page.split("\n## ").find((section) => section.startsWith("Recover from an accidental"))!;
const { skip } = requireProgram("redis-cli");

test("the manual's steps recover from an accidental delete", { skip }, async () => {
  using folder = new TemporaryFolder();
  await using cluster = await Cluster.start("n1", "n2", "n3");
  const started: Running[] = [];
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(started.map((node) => node.kill()))),
  };
  const blocks = [...runbook.matchAll(/```sh\n(.*?)```/gs)].map((match) => match[1]!.trim());
  let index = "";

  /** Runs the next block of the runbook with this cluster's addresses, and returns its output. */
  async function nextStep(): Promise<string> {
    let output = "";
    for (const line of blocks.shift()!.split(/(?<!\|)\n\s*/)) {
      const command = line
        .replace("4711", index)
        .replace(/10\.0\.0\.(\d)/g, (_, number) => cluster.hostOf(`n${number}`))
        .replace("./data/n3", cluster.directoryOf("n3"))
        .replace(/^kvorum/, `exec '${process.execPath}' '${program}'`);
      const running = new Running("sh", ["-c", command], { directory: folder.path });
      started.push(running);
      if (line.startsWith("kvorum start")) await running.sees(/serves on/);
      else assert.equal((await running.ended).code, 0, running.stderr);
      output += running.stdout + running.stderr;
    }
    return output;
  }

  const read = ["MGET", "user:1", "user:o'brien 2", "order:1", "later"];
  await cluster.call("n1", "MSET", "user:1", "a", "user:o'brien 2", "b", "order:1", "c");
  await cluster.call("n2", "flushall");
  await cluster.call("n3", "MSET", "user:1", "new", "later", "d");
  await cluster.stop("n3");
  index = /^\d+/.exec(await nextStep())![0];
  assert.match(await nextStep(), /restored 3 keys.*dropped entry.*"flushall"/s);
  cluster.start("n3");
  await nextStep();
  assert.equal(String(await cluster.call("n1", ...read)), "new,b,,d");
  await nextStep();
  assert.equal(String(await cluster.call("n1", ...read)), "a,b,c,d");
  for (const id of ["n1", "n2", "n3"]) await cluster.kill(id);
  await nextStep();
  const client = await RawClient.connect(6390, cluster.hostOf("n1"));
  await until(async () => String(await client.call(...read)) === "a,b,c,");
  client.socket.destroy();
  assert.deepEqual(blocks, []);
});
