import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../src/client/api/client.ts";
import { ownNames } from "../../src/client/options/options.ts";
import { sameAs } from "../../src/client/options/other-clients.ts";
import { Running } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { aclRuleFor, expectedOutput, snippetsOf } from "./snippets.ts";

const root = join(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(join(root, path), "utf8");
const page = read("docs/guides/client.md");

const manual = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`)
  .concat("README.md");

/** Returns the test that a page names for its snippets, if they need more than a node, such as a test runner. */
function ownTestOf(path: string): string | undefined {
  return /<!-- The snippets of this page are executed by (\S+) -->/.exec(read(path))?.[1];
}

test("every snippet of the manual runs unchanged, exits by itself, and prints what it says", async (t) => {
  const sentinelPort = await reservePort();
  const flags = ["--memory", "--sentinel-listen", `127.0.0.1:${sentinelPort}`];
  await using node = await SpawnedNode.startWith({ runMsMax: 0 }, ...flags);
  await using client = new KvClient(`127.0.0.1:${node.port}`);
  await client.call("ACL", "SETUSER", "admin", "on", "nopass", "+@all", "~*");
  await using admin = new KvClient(`redis://admin:any@127.0.0.1:${node.port}`);
  const redirection = new URL(import.meta.resolve("./redirect-ports.js"));
  redirection.search = `client=${node.port}&sentinel=${sentinelPort}`;
  let count = 0;
  for (const path of manual.filter((one) => ownTestOf(one) === undefined))
    for (const { line, code } of snippetsOf(read(path)))
      await t.test(`${path}:${line}`, async () => {
        count++;
        await admin.call("FLUSHALL");
        const rule = aclRuleFor(read(path), code);
        assert.ok(rule !== undefined || !path.endsWith("recipes.md"), "a recipe states its ACL rule");
        await admin.call(
          "ACL",
          "SETUSER",
          "default",
          "reset",
          "on",
          "nopass",
          ...(rule ?? ["+@all", "~*", "&*"]),
        );
        // In the package's own directory, "kvorum" resolves through the exports of package.json.
        const args = ["--import", redirection.href, "--input-type=module", "--eval", code];
        const running = new Running(process.execPath, args, { directory: root, runMsMax: 60_000 });
        // A worker runs until it gets this signal. Its first line of output shows that a job is in progress.
        if (code.includes('"SIGTERM"')) {
          await running.sees(/\n/);
          running.process.kill("SIGTERM");
        }
        const ending = await running.ended;
        assert.deepEqual([ending.code, ending.stderr], [0, ""]);
        assert.deepEqual(await admin.call("ACL", "LOG"), []);
        const [printed, expected] = [ending.stdout.trim().split("\n"), expectedOutput(code)];
        if (code.includes(": in any order")) for (const lines of [printed, expected]) lines.sort();
        if (expected.length > 0) assert.deepEqual(printed, expected);
      });
  assert.ok(count > 15, `${count} snippets were found`);
});

test("a page that has its own test for its snippets is read by that test", () => {
  for (const path of manual) {
    const own = ownTestOf(path);
    if (own !== undefined) assert.ok(own.endsWith(".test.ts") && read(own).includes(path), `${own}: ${path}`);
  }
});

test("snippets are found in every kind of code block", () => {
  const blocks = [
    "```TypeScript title=a.ts\nlet a: number;\n```",
    "- item\n  ~~~mjs\n  b();\n  ~~~",
    "```\nawait c();\n```",
    "```sh\nimport d from 'd'\n```",
    "```\n> GET e\n```",
    "    const f = 1;\n    f;",
    "text",
    "    > GET g",
  ];
  assert.deepEqual(snippetsOf(`${blocks.join("\n\n")}\n`.replaceAll("\n", "\r\n")), [
    { line: 1, code: "let a: number;\n" },
    { line: 6, code: "  b();\n" },
    { line: 10, code: "await c();\n" },
    { line: 22, code: "    const f = 1;\n    f;\n" },
  ]);
});

test("docs/guides/client.md lists every option, and no others", () => {
  assert.deepEqual(wordsIn("Options").sort(), [...ownNames].sort());
});

test("docs/guides/client.md gives the equivalents of other clients' options", () => {
  const words = wordsIn("Coming from ioredis or node-redis");
  for (const name of Object.keys(sameAs)) assert.ok(words.includes(name), name);
});

/** The code spans in the first column of a section's tables. */
function wordsIn(title: string): string[] {
  const section = page.split(/^## /m).find((text) => text.startsWith(`${title}\n`))!;
  const cells = [...section.matchAll(/^\| (`.*?) \|/gm)].map((match) => match[1]!);
  return cells.flatMap((cell) => [...cell.matchAll(/`(.*?)`/g)].map((match) => match[1]!));
}
