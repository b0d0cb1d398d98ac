import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { expectedOutput, snippetsOf } from "../client/snippets.ts";
import { Running, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const root = join(import.meta.dirname, "../../..");
const snippets = snippetsOf(readFileSync(join(root, "README.md"), "utf8"));

const [redisCli, etcdctl] = [requireProgram("redis-cli"), requireProgram("etcdctl")];
const skip = redisCli.skip || etcdctl.skip;

test("the README's snippets and commands work with the cluster of npm start, whose leader they kill", {
  skip,
}, async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort(9);
  const [etcdPort, httpPort] = [port + 3, port + 6];
  const ports = [`--base-port=${port}`, `--etcd-port=${etcdPort}`, `--http-port=${httpPort}`];
  await using cluster = startKvorum(["cluster", `--dir=${folder.path}`, ...ports]);
  await cluster.sees(/Try next/);
  assert.equal(snippets.length, 2);
  for (const { code } of snippets.toReversed()) {
    const program = code.replace(/\b63(?:79|8[01])\b/g, (given) => String(port + Number(given) - 6379));
    const args = ["--input-type=module", "--eval", program];
    const ending = await new Running(process.execPath, args, { directory: root, runMsMax: 60_000 }).ended;
    assert.deepEqual(
      [ending.code, ending.stderr, ending.stdout.trim().split("\n")],
      [0, "", expectedOutput(code)],
    );
  }
  const hint = /SIGKILL.*start it again with: (.*)\n/;
  const [, restart] = hint.exec(await cluster.sees(hint, "stderr"))!;
  await using restarted = new Running("sh", ["-c", `exec ${restart}`], {});
  await restarted.sees(/serves on/);
  for (const [path, ...args] of [
    [redisCli.path, "-p", `${port + 1}`],
    [etcdctl.path, `--endpoints=127.0.0.1:${etcdPort}`, "--command-timeout=60s"],
  ]) {
    const { stdout, stderr } = await new Running(path!, [...args, "get", "order:7"], {}).ended;
    assert.match(stdout, /^paid$/m, stderr);
  }
  assert.match(await (await fetch(`http://127.0.0.1:${httpPort}`)).text(), /<title>kvorum/);
  await cluster.stop();
});
