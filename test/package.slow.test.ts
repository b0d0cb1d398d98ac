import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { PackageProject } from "./support/package-project.ts";

/** Installs the packed tarball in an empty project, and runs the code blocks of the guide there. */
const root = join(import.meta.dirname, "../..");
const guide = readFileSync(join(root, "docs/guides/embedded.md"), "utf8");
const project = new PackageProject();

/** The guide's code blocks, by the file name in their first line. */
const blocks = new Map(
  [...guide.matchAll(/^```\w*\n([\s\S]*?)^```/gm)].map(([, code]) => [
    /^\/\/ (\S+)\n/.exec(code!)?.[1],
    code!,
  ]),
);
const forNode = ["store.test.mjs", "expiry.test.mjs", "failover.test.mjs"];
const forVitest = ["store.spec.mjs", "eviction.spec.ts"];

function countTests(files: readonly string[]): number {
  return files.flatMap((name) => blocks.get(name)!.match(/^test\(/gm)).length;
}

before(async () => {
  await project.install(["bullmq", "etcd3", "ioredis", "vitest", "@upstash/ratelimit", "@upstash/redis"]);
  for (const [name, code] of blocks) project.write(String(name), code);
  const restGuide = readFileSync(join(root, "docs/guides/rest.md"), "utf8");
  project.write("rest.spec.ts", /^```ts\n(.*?)^```/ms.exec(restGuide)![1]!);
});
after(() => project[Symbol.dispose]());

test("the tarball has no V8 code cache, and its program runs without one", async () => {
  const installed = join(project.path, "node_modules/kvorum");
  const names = readdirSync(join(installed, "dist/cli")).map((name) => name.replace(/-[\da-f]{8}/, ""));
  assert.deepEqual(names.sort(), ["LICENSES.txt", "kvorum.js", "liveness-worker.js", "main.js"]);
  const output = await project.run(process.execPath, [join(installed, "bin/kvorum.js"), "--version"]);
  assert.match(output, /^\d+\.\d+\.\d+\n$/);
});

test("every code block of the guide is a file that is executed here", () => {
  assert.deepEqual([...blocks.keys()].sort(), [...forNode, ...forVitest].sort());
});

test("the guide's files for node:test pass, print nothing else, and exit", async () => {
  const output = await project.run(process.execPath, ["--test", "--test-reporter=tap", ...forNode]);
  assert.match(output, new RegExp(`^# pass ${countTests(forNode)}$`, "m"));
  assert.doesNotMatch(output, /^# (?!Subtest|tests|suites|pass|fail|cancelled|skipped|todo|duration_ms)/m);
});

test("the guide's files for Vitest pass", async () => {
  const args = ["run", "--testTimeout=60000", ...forVitest];
  const output = await project.run(process.execPath, ["node_modules/vitest/vitest.mjs", ...args]);
  assert.match(output, new RegExp(`Tests +${countTests(forVitest)} passed`));
});

test("the Vitest example of the REST guide passes", async () => {
  const args = ["node_modules/vitest/vitest.mjs", "run", "--testTimeout=60000", "rest.spec.ts"];
  assert.match(await project.run(process.execPath, args), /Tests +1 passed/);
});

test("the installed types accept valid options and reject others", async () => {
  const source = `
    import { type EmbeddedCluster, type Member, type Node, startCluster, startNode } from "kvorum/server";
    const node: Node = await startNode({ maxmemory: "1gb", "etcd-listen": 0, readMode: "stale", logger: console });
    const cluster: EmbeddedCluster = await startCluster({ nodes: 5, environment: process.env });
    const leader: Member = await cluster.leader();
    cluster.partition([leader, "n2"], "n3");
    // @ts-expect-error
    await startNode({ maxmemroy: 1 });
    // @ts-expect-error
    await startNode({ "read-mode": "fast" });
    // @ts-expect-error
    await startNode({ maxclients: "many" });
    // @ts-expect-error
    await startCluster({ join: node.address });
  `;
  project.write("options.ts", source);
  const flags = "--noEmit --strict --skipLibCheck --module nodenext --target es2023 --types node".split(" ");
  const compiler = join(root, "node_modules/typescript/bin/tsc");
  await project.run(process.execPath, [compiler, ...flags, "options.ts", "eviction.spec.ts", "rest.spec.ts"]);
});
