import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Running } from "./support/command-line.ts";
import { TemporaryFolder } from "./support/temporary-folder.ts";

/** Installs the packed tarball in an empty project, and runs the code blocks of the guide there. */
const root = join(import.meta.dirname, "../..");
const guide = readFileSync(join(root, "docs/guides/embedded.md"), "utf8");
const project = new TemporaryFolder();

/** The guide's code blocks, by the file name in their first line. */
const blocks = new Map(
  [...guide.matchAll(/^```\w*\n([\s\S]*?)^```/gm)].map(([, code]) => [
    /^\/\/ (\S+)\n/.exec(code!)?.[1],
    code!,
  ]),
);
const forNode = ["store.test.mjs", "expiry.test.mjs", "failover.test.mjs"];
const forVitest = ["store.spec.mjs", "eviction.spec.ts"];

/** Runs a program, and returns its output if it succeeds. */
async function run(command: string, args: readonly string[], directory = project.path): Promise<string> {
  const { code, stdout, stderr } = await new Running(command, args, {
    directory,
    environment: { NO_COLOR: "1", npm_config_update_notifier: "false" },
  }).ended;
  assert.equal(code, 0, `${command} ${args.join(" ")}\n${stdout}\n${stderr}`);
  return stdout + stderr;
}

function countTests(files: readonly string[]): number {
  return files.flatMap((name) => blocks.get(name)!.match(/^test\(/gm)).length;
}

before(async () => {
  await run("npm", ["pack", "--ignore-scripts", "--pack-destination", project.path], root);
  const { version, dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  // The other packages are links into this checkout, so that the test needs no registry.
  const linked = [...Object.keys(dependencies), "@types/node", "bullmq", "etcd3", "ioredis", "vitest"];
  const devDependencies = {
    kvorum: `file:kvorum-${version}.tgz`,
    ...Object.fromEntries(linked.map((name) => [name, `file:${join(root, "node_modules", name)}`])),
  };
  writeFileSync(join(project.path, "package.json"), JSON.stringify({ type: "module", devDependencies }));
  await run("npm", ["install", "--offline", "--ignore-scripts", "--no-audit", "--install-links=false"]);
  for (const [name, code] of blocks) writeFileSync(join(project.path, String(name)), code);
});
after(() => project[Symbol.dispose]());

test("every code block of the guide is a file that is executed here", () => {
  assert.deepEqual([...blocks.keys()].sort(), [...forNode, ...forVitest].sort());
});

test("the guide's files for node:test pass, print nothing else, and exit", async () => {
  const output = await run(process.execPath, ["--test", "--test-reporter=tap", ...forNode]);
  assert.match(output, new RegExp(`^# pass ${countTests(forNode)}$`, "m"));
  assert.doesNotMatch(output, /^# (?!Subtest|tests|suites|pass|fail|cancelled|skipped|todo|duration_ms)/m);
});

test("the guide's files for Vitest pass", async () => {
  const args = ["run", "--testTimeout=60000", ...forVitest];
  const output = await run(process.execPath, ["node_modules/vitest/vitest.mjs", ...args]);
  assert.match(output, new RegExp(`Tests +${countTests(forVitest)} passed`));
});

test("the installed package serves the dashboard, and can be loaded with require", async () => {
  const program = `require("kvorum/server").startNode({ memory: true, httpListen: 0 }).then(async (node) => {
    console.log(await (await fetch(node.dashboardUrl)).text());
    await node.stop();
  });`;
  assert.match(
    await run(process.execPath, ["--input-type=commonjs", "--eval", program]),
    /^<!doctype html>/i,
  );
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
    // Programs written for earlier releases can name the configuration only like this.
    export const start = (config: Parameters<typeof startNode>[0]) => startNode({ ...config, port: 0 }, console);
  `;
  writeFileSync(join(project.path, "options.ts"), source);
  const flags = "--noEmit --strict --skipLibCheck --module nodenext --target es2023 --types node".split(" ");
  const compiler = join(root, "node_modules/typescript/bin/tsc");
  await run(process.execPath, [compiler, ...flags, "options.ts", "eviction.spec.ts"]);
});
