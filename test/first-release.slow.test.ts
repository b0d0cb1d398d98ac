import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Running, runKvorum } from "./support/command-line.ts";
import { firstRelease, oldRelease, requireRelease } from "./support/old-release.ts";
import { SpawnedNode } from "./support/server/spawned-node.ts";
import { TemporaryFolder } from "./support/temporary-folder.ts";

/** Programs that were written for the first release keep working. */
const root = join(import.meta.dirname, "../..");
const needsRelease = requireRelease(firstRelease, "test/examples.slow.test.ts runs today's examples");
const oldRoot = (): string => join(dirname(oldRelease(firstRelease)), "..");

function load(folder: string, path: string): Promise<Record<string, unknown>> {
  return import(pathToFileURL(join(folder, path)).href);
}

function entryPoints(folder: string): Record<string, { default: string }> {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")).exports;
}

/** The names that a module exports, and the methods of those that are classes. */
function namesOf(module: Record<string, unknown>): string[] {
  return Object.entries(module).flatMap(([name, value]) => {
    const names = [name];
    let prototype = (value as { prototype?: object } | undefined)?.prototype;
    for (; prototype; prototype = Object.getPrototypeOf(prototype))
      names.push(...Object.getOwnPropertyNames(prototype).map((method) => `${name}.${method}`));
    return names;
  });
}

test("every export, method and setting of the first release is still there", needsRelease, async () => {
  for (const [entry, { default: path }] of Object.entries(entryPoints(oldRoot()))) {
    const now = new Set(namesOf(await import(`kvorum${entry.slice(1)}`)));
    const lost = namesOf(await load(oldRoot(), path)).filter((name) => !now.has(name));
    assert.deepEqual(lost, [], entry);
  }
  const settingsOf = async (folder: string, table: string): Promise<string[]> => {
    const { settings } = await load(folder, table);
    return (settings as { name: string }[]).map(({ name }) => name);
  };
  const now = await settingsOf(root, "dist/src/settings/table.js");
  for (const name of await settingsOf(oldRoot(), "dist/src/node/config-schema.js"))
    assert.ok(now.includes(name), name);
});

test(
  "the first release's examples compile with today's types, and print the same",
  needsRelease,
  async () => {
    using project = new TemporaryFolder();
    cpSync(join(oldRoot(), "examples"), project.path, { recursive: true });
    mkdirSync(join(project.path, "node_modules"));
    symlinkSync(root, join(project.path, "node_modules/kvorum"), "junction");
    symlinkSync(join(root, "node_modules/@types"), join(project.path, "node_modules/@types"), "junction");
    writeFileSync(join(project.path, "package.json"), '{ "type": "module" }');
    const compilerOptions = {
      strict: true,
      module: "nodenext",
      target: "es2022",
      lib: ["esnext"],
      types: ["node"],
    };
    writeFileSync(
      join(project.path, "tsconfig.json"),
      JSON.stringify({ compilerOptions: { ...compilerOptions, skipLibCheck: true } }),
    );
    execFileSync(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", project.path]);

    // The old and the current client talk to a current node, each with its own data.
    await using one = await SpawnedNode.start("--loglevel", "error");
    await using other = await SpawnedNode.start("--loglevel", "error");
    const run = (path: string, { port }: SpawnedNode) =>
      new Running(process.execPath, [path], { environment: { KVORUM_CONNECT: `127.0.0.1:${port}` } }).ended;
    const examples = readdirSync(project.path).filter((name) => name.endsWith(".js"));
    assert.equal(examples.length, 7);
    for (const name of examples) {
      const [before, now] = await Promise.all([
        run(join(oldRoot(), "dist/examples", name), one),
        run(join(project.path, name), other),
      ]);
      assert.deepEqual([before.code, now.code], [0, 0], `${name}: ${before.stderr}${now.stderr}`);
      assert.equal(now.stdout, before.stdout, name);
    }

    const connect = ["-c", `127.0.0.1:${one.port}`];
    assert.equal(
      (await runKvorum(["set", "a", "1", ...connect], { program: oldRelease(firstRelease) })).code,
      0,
    );
    assert.equal((await runKvorum(["get", "a", ...connect])).stdout, "1\n");
  },
);
