import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readProcFile } from "../scripts/process-tree.ts";
import { requireRight } from "./support/programs.ts";
import { TemporaryFolder } from "./support/temporary-folder.ts";
import { until } from "./support/until.ts";

const runner = join(import.meta.dirname, "../scripts/test.js");

/**
 * Lets the runner loose on made-up test files; what it says and how it ends is the result. A name without a folder is one of src/.
 */
function runOn(
  files: Readonly<Record<string, string>>,
  options: {
    readonly words?: readonly string[];
    readonly requireAll?: boolean;
    readonly timeoutMs?: number;
  } = {},
): { readonly status: number | null; readonly lines: readonly string[] } {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-runner-"));
  try {
    writeFileSync(join(folder, "package.json"), '{ "type": "commonjs" }');
    for (const [name, text] of Object.entries(files)) {
      const path = join(folder, name.includes("/") ? name : `src/${name}`);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(
        `${path}.test.js`,
        `const { test, describe, beforeEach } = require("node:test");\n${text}`,
      );
    }
    const { NODE_TEST_CONTEXT: _inner, KVORUM_TESTS_REQUIRE_ALL: _all, ...env } = process.env;
    const { status, stdout } = spawnSync(
      process.execPath,
      [runner, "--in", folder, "--timeout-ms", String(options.timeoutMs ?? 60_000), ...(options.words ?? [])],
      { encoding: "utf8", env: options.requireAll ? { ...env, KVORUM_TESTS_REQUIRE_ALL: "1" } : env },
    );
    return { status, lines: stdout.trimEnd().split("\n") };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("tests that pass end with their number as the last line", () => {
  const { status, lines } = runOn({
    plain: "test('one', () => {}); describe('suite', () => { test('two', () => {}); });",
    nested: "test('outer', async (t) => { await t.test('inner', () => {}); });",
  });
  assert.equal(lines.at(-1), "4 passed, 0 failed");
  assert.equal(lines.filter((line) => /^\d+ passed/.test(line)).length, 1);
  assert.equal(status, 0);
});

test("a failure is reported once, with file, name and error", () => {
  const { status, lines } = runOn({
    fails:
      "describe('suite', () => { test('adds', () => { throw new Error('not five'); }); test('fine', () => {}); });",
  });
  assert.ok(lines.includes("FAILED src/fails.test.ts › suite › adds"), lines.join("\n"));
  assert.ok(lines.some((line) => line.includes("not five")));
  assert.equal(lines.at(-1), "1 passed, 1 failed");
  assert.equal(status, 1);
});

test("a stack trace shows the locations in the TypeScript sources", () => {
  const helper = join(import.meta.dirname, "support/log/harness.js");
  const { lines } = runOn({
    fails: `test("a", async () => new (await import("${helper}")).HandClock().every());`,
  });
  const [, path, line] = /at HandClock\.every \((.+\.ts):(\d+):\d+\)/.exec(lines.join("\n")) ?? [];
  assert.ok(path !== undefined, lines.join("\n"));
  assert.match(readFileSync(path, "utf8").split("\n")[Number(line) - 1]!, /throw new Error/);
});

test("a skipped test is reported with its reason, and fails a run that requires all tests", () => {
  const files = {
    some: "test('needs it', { skip: 'needs x: apt-get install x' }, () => {}); test('fine', () => {});",
  };
  const lenient = runOn(files);
  assert.ok(lenient.lines.includes("SKIPPED src/some.test.ts › needs it: needs x: apt-get install x"));
  assert.equal(lenient.lines.at(-1), "1 passed, 0 failed, 1 skipped");
  assert.equal(lenient.status, 0);
  const strict = runOn(files, { requireAll: true });
  assert.equal(strict.lines.at(-1), "1 passed, 1 failed");
  assert.equal(strict.status, 1);
});

test("a test that lacks a permission is skipped in every run, and reported", () => {
  const some =
    "test('needs it', { skip: 'nobody may mount; x shows it' }, () => {}); test('fine', () => {});";
  const { lines, status } = runOn({ some }, { requireAll: true });
  assert.ok(lines.includes("SKIPPED src/some.test.ts › needs it: nobody may mount; x shows it"));
  assert.equal(lines.at(-1), "1 passed, 0 failed, 1 skipped");
  assert.equal(status, 0);
});

test("a file that crashes, leaves early, throws late or holds no test is a failure", () => {
  const { status, lines } = runOn(
    {
      "crashes.slow": "throw new Error('at the top');",
      "empty.slow": "",
      "late.slow": "test('fine', () => { setTimeout(() => { throw new Error('too late'); }, 1); });",
      "leaves.slow": "test('leaves', () => process.exit(0)); test('never', () => {});",
    },
    { words: ["--all"] },
  );
  const text = lines.join("\n");
  for (const name of ["crashes", "empty", "late", "leaves"]) {
    assert.ok(text.includes(`FAILED src/${name}.slow.test.ts`), text);
  }
  assert.ok(text.includes("at the top") && text.includes("too late"), text);
  assert.equal(lines.at(-1), "1 passed, 4 failed");
  assert.equal(status, 1);
});

test("a file that hangs is ended, and the test that hangs is named", () => {
  const files = { hangs: "test('waits for ever', () => new Promise(() => setInterval(() => {}, 1000)));" };
  const { status, lines } = runOn(files, { timeoutMs: 4_000 });
  assert.ok(lines.includes("FAILED src/hangs.test.ts › waits for ever"), lines.join("\n"));
  assert.ok(lines.some((line) => line.endsWith("no progress and no exit for 4000 ms")));
  assert.equal(lines.at(-1), "0 passed, 1 failed");
  assert.equal(status, 1);
});

test("a test that hangs in a shared process is named", () => {
  const files = {
    "src/base/a": "test('fine', () => {});",
    "src/base/b": "test('fine', () => {}); test('hangs', () => { for (;;); });",
  };
  const { lines } = runOn(files, { timeoutMs: 4_000 });
  assert.match(lines.join("\n"), /FAILED src\/base\/b.test.ts › hangs\n.*no progress/);
});

test("words choose files, and a choice that matches nothing fails", () => {
  const files = { ring: "test('r', () => {});", arena: "test('a', () => {});" };
  assert.deepEqual(runOn(files, { words: ["ring"] }).lines, [
    "ok src/ring.test.ts (1)",
    "",
    "1 passed, 0 failed",
  ]);
  const none = runOn(files, { words: ["keyspace"] });
  assert.equal(none.lines.at(-1), "0 passed, 0 failed");
  assert.equal(none.status, 1);
});

test("slow files run when they are asked for, by an option or by a word", () => {
  const files = { ring: "test('r', () => {});", "ring.slow": "test('s', () => {});" };
  const quick = "ok src/ring.test.ts (1)";
  const slow = "ok src/ring.slow.test.ts (1)";
  const ranWith = (...words: string[]) =>
    runOn(files, { words }).lines.filter((line) => line.startsWith("ok"));
  assert.deepEqual(ranWith(), [quick]);
  assert.deepEqual(ranWith("--slow"), [slow]);
  assert.deepEqual(ranWith("--all").sort(), [slow, quick]);
  assert.deepEqual(ranWith("ring").sort(), [slow, quick]);
  assert.deepEqual(ranWith("--slow", "ring"), [slow]);
});

test("quick files share a process, and are reported as if each had run alone", () => {
  const { lines, status } = runOn({
    "src/base/a-first":
      "globalThis.seen = 0; beforeEach(() => seen++); test('one', () => {}); describe('s', () => { test('two', () => {}); });",
    "src/base/b-second":
      "const { equal } = require('node:assert'); test('shares', () => equal(seen, 2)); test('has no hooks of others', () => equal(seen, 2));",
    "src/base/c-fails": "describe('suite', () => { test('adds', () => { throw new Error('not five'); }); });",
    "src/base/d-crashes": "throw new Error('at the top');",
    "src/base/e-empty": "",
    "src/base/f-last": "test('goes on', () => {});",
  });
  const text = lines.join("\n");
  for (const line of [
    "ok src/base/a-first.test.ts (2)",
    "ok src/base/b-second.test.ts (2)",
    "FAILED src/base/c-fails.test.ts › suite › adds",
    "FAILED src/base/d-crashes.test.ts",
    "FAILED src/base/e-empty.test.ts",
    "ok src/base/f-last.test.ts (1)",
    "5 passed, 3 failed",
  ])
    assert.ok(lines.includes(line), `${line} in:\n${text}`);
  assert.ok(text.includes("at the top") && text.includes("not five"), text);
  assert.equal(status, 1);
});

test("where a shared process ends early, each file that it has not run fails", () => {
  const { lines, status } = runOn({
    "src/base/a": "test('fine', () => {});",
    "src/base/b": "test('leaves', () => process.exit(0));",
    "src/base/c": "test('never', () => {});",
  });
  for (const name of ["b", "c"])
    assert.ok(
      lines.some((line) => line.startsWith(`FAILED src/base/${name}.test.ts`)),
      lines.join("\n"),
    );
  assert.equal(status, 1);
});

const onLinux = requireRight(process.platform === "linux", "read /proc here", "run this test on Linux");

test("a file that hangs is killed with its child processes, and other files still run", onLinux, async () => {
  const hangs = `test("passes", () => {});
    console.log("child", require("node:child_process").spawn("sleep", ["600"]).pid);`;
  const { lines } = runOn({ hangs, "src/engine/other": "test('a', () => {});" }, { timeoutMs: 4_000 });
  assert.deepEqual(
    lines.filter((line) => line.startsWith("ok")),
    ["ok src/engine/other.test.ts (1)"],
  );
  assert.equal(lines.at(-1), "2 passed, 1 failed");
  const pid = /child (\d+)/.exec(lines.join("\n"))![1];
  await until(() => readProcFile(`${pid}/cmdline`) === "");
});

test("the usage of each passing process is recorded, even if the run is interrupted", onLinux, () => {
  using folder = new TemporaryFolder();
  const table = join(folder.path, "durations.json");
  const kept = {
    "src/fails.slow.test.ts": { seconds: 500, cores: 0 },
    // This weight makes the file wait for all others.
    "src/interrupts.slow.test.ts": { seconds: 1, cores: 1_000 },
  };
  writeFileSync(table, JSON.stringify({ ...kept, "src/deleted.slow.test.ts": { seconds: 1, cores: 0 } }));
  const { lines, status } = runOn(
    {
      "busy.slow": `test("computes in a child", () => {
        require("node:child_process").spawnSync(process.execPath, ["-e", "while (process.cpuUsage().user < 1e6);"]);
      });`,
      "fails.slow": "test('fails', () => { throw new Error(); });",
      "interrupts.slow": "process.kill(process.ppid, 'SIGTERM'); setInterval(() => {}, 1000);",
    },
    { words: ["--all", "--record", "--durations", table] },
  );
  assert.match(lines.join("\n"), /FAILED src\/interrupts.slow.test.ts\n +interrupted by SIGTERM/);
  assert.equal(status, 1);
  const { "src/busy.slow.test.ts": busy, ...others } = JSON.parse(readFileSync(table, "utf8"));
  assert.ok(busy.seconds * busy.cores > 0.6);
  assert.deepEqual(others, kept);
});

test("a group runs its own files, and an unknown group is refused", () => {
  const names = ["src/quick", "test/backup/other", "test/backup/s3.slow", "test/backup/model.slow"];
  const files = Object.fromEntries(names.map((name) => [name, "test('t', () => {});"]));
  for (const [i, group] of ["quick", "integration", "backups", "ci"].entries())
    assert.deepEqual(runOn(files, { words: ["--group", group] }).lines, [
      `ok ${names[i]}.test.ts (1)`,
      "",
      "1 passed, 0 failed",
    ]);
  assert.equal(runOn(files, { words: ["--group", "backup"] }).status, 2);
});

test("in a shared process, a failing hook and an error after the end of a test fail the run", () => {
  for (const a of [
    "require('node:test').after(() => { throw new Error('broken'); }); test('t', () => {});",
    "require('node:test').before(() => { throw new Error('broken'); }); test('t', () => {});",
    "test('t', () => { setTimeout(() => { throw new Error('broken'); }, 1); });",
  ]) {
    const { lines, status } = runOn({ a, b: "test('t', () => {});" });
    assert.match(lines.join("\n"), /Error: broken/);
    assert.equal(status, 1);
  }
});
