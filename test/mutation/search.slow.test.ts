import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { requireProgram } from "../support/programs.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { drawMutants } from "./draw.ts";
import { Search } from "./search.ts";
import { runTrial } from "./trial.ts";

function write(root: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
}

test("mutants are drawn only from the changed lines of src", requireProgram("git"), () => {
  using folder = new TemporaryFolder();
  const root = folder.path;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], { cwd: root });
  write(root, { "src/a.ts": "a();\nb();\nc();\n", "src/moved.ts": "m();\n", "src/deleted.ts": "x();\n" });
  git("init", "--quiet");
  git("add", ".");
  git("commit", "--quiet", "--no-gpg-sign", "--message", "first");
  renameSync(join(root, "src/moved.ts"), join(root, "src/renamed.ts"));
  rmSync(join(root, "src/deleted.ts"));
  git("add", ".");
  write(root, { "src/a.ts": "a();\nd();\nd();\nc();\n", "src/new.ts": "n();\n" });
  write(root, { "src/new.test.ts": "t();\n", "sim/b.ts": "s();\n" });

  const mutants = drawMutants(root, "HEAD", "1");
  assert.deepEqual(mutants.map(({ description }) => description).sort(), [
    "src/a.ts:2:1 `d()` -> `void 0`",
    "src/a.ts:3:1 `d()` -> `void 0`",
    "src/new.ts:1:1 `n()` -> `void 0`",
  ]);
  const idsOf = (seed: string) => drawMutants(root, "HEAD", seed).map(({ id }) => id);
  const ids = idsOf("1");
  assert.equal(new Set(ids).size, 3);
  assert.ok(["2", "3", "4"].some((seed) => idsOf(seed).join() !== ids.join()));
  write(root, { "src/a.ts": "// A comment moves all lines.\na();\nd();\nd();\nc();\n" });
  assert.deepEqual(idsOf("1"), ids);
  assert.throws(() => drawMutants(root, "src", "1"), /"src" is not a commit/);
});

/** Runs made-up test files in one process, with mutants that their calls of `on` execute. */
async function search(ids: string[], files: Record<string, string>, timeoutMs = 60_000) {
  using folder = new TemporaryFolder();
  const root = folder.path;
  const header = `import { test } from "node:test"; import { ok } from "node:assert";
    import { isMutantActive as on } from "../test/mutation/switch.js";`;
  write(root, {
    "package.json": '{ "type": "module" }',
    "dist/src/constant.js": `${header} export const top = on("top");`,
  });
  for (const [name, text] of Object.entries(files)) write(root, { [`dist/src/${name}.js`]: header + text });
  for (const name of ["scripts", "test"])
    symlinkSync(join(import.meta.dirname, "../..", name), join(root, "dist", name));
  const verdicts: string[] = [];
  const running = new Search(ids, {
    run: (trial) => runTrial(root, { ...trial, timeoutMs }, new AbortController().signal),
    onSkipped: (reason) => verdicts.push(`skipped ${reason}`),
    onCaught: (id, { file, test, isTimeout }) =>
      verdicts.push([isTimeout ? "timeout" : "caught", id, file, ...test].join(" ")),
    onUnusable: ({ file }) => verdicts.push(`unusable ${file}`),
  });
  const names = Object.keys(files).map((name) => `src/${name}.ts`);
  await running.test(names, timeoutMs);
  const survivors = Object.fromEntries([...running.survivors].map(([id, executed]) => [id, [...executed]]));
  return { verdicts, survivors, finished: [...running.finishedFiles] };
}

test("a failure is attributed to its mutant, and a survivor names the files that execute it", async () => {
  const { verdicts, survivors, finished } = await search(["first", "second", "harmless", "unused"], {
    a: `test("executes", () => on("harmless"));`,
    b: `test("checks (both)", () => { const [first] = [on("first"), on("harmless")]; ok(!first && !on("second")); });`,
    c: `test("other", () => {});`,
  });
  assert.deepEqual(verdicts, ["caught first src/b.ts checks (both)", "caught second src/b.ts checks (both)"]);
  assert.deepEqual(survivors, { harmless: ["src/a.ts", "src/b.ts"], unused: [] });
  assert.deepEqual(finished, ["src/a.ts", "src/b.ts", "src/c.ts"]);
});

test("a test that fails anyway, or only with two mutants together, catches none", async () => {
  const { verdicts, survivors } = await search(["x", "y", "z"], {
    broken: `test("fails", () => { on("x"); ok(false); });`,
    pair: `test("needs both", () => ok(!(on("x") && on("y")))); test("later", () => ok(!on("z")));`,
  });
  assert.deepEqual(verdicts, ["unusable src/broken.ts", "caught z src/pair.ts later"]);
  assert.deepEqual(Object.keys(survivors), ["x", "y"]);
});

test("mutants are caught in top-level code, in a child process, after an earlier test and by an exit", async () => {
  const child = `import { isMutantActive as on } from "./dist/test/mutation/switch.js"; if (on("child")) process.kill(process.pid, "SIGKILL");`;
  const { verdicts } = await search(["top", "child", "earlier", "exit"], {
    loads: `import "./constant.js"; test("passes", () => {});`,
    top: `import { top } from "./constant.js"; test("t", () => ok(!top));`,
    child: `import { execFileSync } from "node:child_process";
      test("t", () => execFileSync(process.execPath, ["--input-type=module", "-e", ${JSON.stringify(child)}]));`,
    earlier: `let value; test("sets", () => { value = on("earlier"); }); test("t", () => ok(!value));`,
    exit: `test("t", () => on("exit") && process.exit(3));`,
  });
  assert.deepEqual(
    verdicts.map((verdict) => verdict.replace(/ t$/, "")),
    ["top", "child", "earlier", "exit"].map((name) => `caught ${name} src/${name}.ts`),
  );
});

test("a trial reports skipped tests, and ends the processes that a crashed test has left", async () => {
  const orphan = `spawn(process.execPath, ["-e", "setTimeout(() => {}, 100000)"], { stdio: "inherit" })`;
  const { verdicts } = await search(["exit"], {
    a: `const missing = "needs x"; test("t", { skip: missing }, () => {});`,
    b: `import { spawn } from "node:child_process"; test("t", () => { if (on("exit")) { ${orphan}; process.exit(3); } });`,
  });
  // An orphan that kept the pipes open would make the exit look like a timeout.
  assert.deepEqual(
    verdicts.map((verdict) => verdict.replace(/ t$/, "")),
    ["skipped src/a.ts: needs x", "caught exit src/b.ts"],
  );
});

test("a mutant that makes a test hang is reported as a timeout", async () => {
  const files = { a: `test("t", () => on("hangs") && new Promise(() => setInterval(() => {}, 1000)));` };
  assert.deepEqual((await search(["hangs"], files, 5_000)).verdicts, ["timeout hangs src/a.ts t"]);
});
