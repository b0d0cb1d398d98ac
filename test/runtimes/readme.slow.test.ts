import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { expectedOutput, snippetsOf } from "../client/snippets.ts";
import { Running, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const root = join(import.meta.dirname, "../../..");
const snippets = snippetsOf(readFileSync(join(root, "README.md"), "utf8"));

test("the README's snippets run against the cluster of npm start, and the first one kills its leader", async () => {
  using folder = new TemporaryFolder();
  const port = await reservePort(3);
  await using cluster = startKvorum(["cluster", `--dir=${folder.path}`, `--base-port=${port}`]);
  await cluster.sees(/Ctrl-C stops all nodes/);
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
  await cluster.sees(/SIGKILL/, "stderr");
  await cluster.stop();
});
