import assert from "node:assert/strict";
import { cpSync, existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { program, runKvorum } from "../support/command-line.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { runReported } from "./run-reported.ts";

const serverModule =
  /^src\/(?:server|node|replica|raft|peers|etcd|http|lua|search|engine\/(?:commands|executor))\//;

/** Command lines, each with the most source that it may load, in KiB. The whole program has more than 6,000. */
const clientCommands: readonly (readonly [words: string, sourceKiBMax: number])[] = [
  ["set key value", 850],
  ["get key", 850],
  ["call HGETALL hash", 850],
  ["ping", 1_100],
  ["cli GET key", 1_300],
  ["status", 1_100],
  ["member list", 1_100],
  ["backup all.kvorum", 1_600],
];

async function assertLoadsLittle(args: readonly string[], sourceKiBMax: number): Promise<void> {
  const { code, stderr, modules, sourceBytes, rejectedCaches } = await runReported(args);
  assert.equal(code, 0, stderr);
  assert.ok(modules.includes("src/cli/main.js"), "the report lists modules");
  assert.deepEqual(
    modules.filter((path) => serverModule.test(path)),
    [],
    args.join(" "),
  );
  assert.ok(sourceBytes < sourceKiBMax * 1024, `kvorum ${args.join(" ")} loads ${sourceBytes} bytes`);
  assert.equal(rejectedCaches, 0);
}

test("client commands do not load the server", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(folder.path);
  const target = ["-p", String(node.port)];
  for (const [words, sourceKiBMax] of clientCommands)
    await assertLoadsLittle([...words.split(" "), ...target], sourceKiBMax);
  await assertLoadsLittle(["lock", "name", ...target, process.execPath, "--version"], 1_100);
});

test("neither does the version, the list of commands, or the help of another client command", async () => {
  for (const flag of ["--version", "--help"]) await assertLoadsLittle([flag], 600);
  for (const name of ["watch", "lease", "transfer", "shard", "bench", "import", "export"])
    await assertLoadsLittle([name, "--help"], 1_100);
});

test("a command that replays a log is seen to load the server's modules", async () => {
  const { modules } = await runReported(["restore", "--help"]);
  assert.ok(modules.some((path) => serverModule.test(path)));
});

test("a process loads further chunks after an upgrade has deleted its files", async () => {
  using folder = new TemporaryFolder();
  for (const path of ["bin", "dist/cli", "package.json"])
    cpSync(join(program, "../..", path), join(folder.path, path), { recursive: true });
  symlinkSync(join(program, "../../node_modules"), join(folder.path, "node_modules"));
  const dist = JSON.stringify(join(folder.path, "dist"));
  // The program installs a handler for "beforeExit" before it loads the subcommand.
  const upgrade = `process.on("newListener", (event) => event === "beforeExit" && process.getBuiltinModule("fs").rmSync(${dist}, { recursive: true, force: true }))`;
  const { code, stdout } = await runKvorum(["config", "--memory"], {
    program: join(folder.path, "bin/kvorum.js"),
    nodeOptions: ["--import", `data:text/javascript,${encodeURIComponent(upgrade)}`],
  });
  assert.deepEqual([code, existsSync(join(folder.path, "dist"))], [0, false]);
  assert.match(stdout, /maxmemory/);
});
