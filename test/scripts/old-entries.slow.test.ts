import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Engine } from "../../src/engine/engine.ts";
import { introducedIn } from "../../src/engine/version.ts";
import { EngineClient, show } from "../support/engine/harness.ts";
import {
  fifthRelease,
  fourthRelease,
  oldRelease,
  requireRelease,
  secondRelease,
  sixthRelease,
  thirdRelease,
} from "../support/old-release.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { caseFiles, readCases, type ScriptCase, wordsOf } from "./cases.ts";
import { extremes, list } from "./extremes.ts";

const needsRelease = requireRelease(
  secondRelease,
  "test/scripts/determinism.slow.test.ts checks some of its results",
);

/** Wraps a script so that its reply also shows the steps that it took, and so that it runs below `calls` other calls. */
function measured({ script, ...rest }: ScriptCase, calls: number, comment = ""): ScriptCase {
  const descend = "local function descend(n) if n == 0 then return (body()) end return (descend(n - 1)) end";
  const result = `local isOk, value = pcall(descend, ${calls}) return {tostring(os.clock()), isOk, value}`;
  return { ...rest, script: `local function body(...) ${script}\nend ${descend} ${result} -- ${comment}` };
}

const releases = [
  { release: secondRelease, version: introducedIn.applications, path: "engine-harness.js" },
  { release: thirdRelease, version: introducedIn.historyJournal, path: "support/engine/harness.js" },
  { release: fourthRelease, version: introducedIn.memoryBudgets, path: "support/engine/harness.js" },
  { release: fifthRelease, version: introducedIn.documentOptions, path: "support/engine/harness.js" },
  { release: sixthRelease, version: introducedIn.guardedReturns, path: "support/engine/harness.js" },
];

for (const { release, version, path } of releases)
  test(
    `scripts of log entries from ${release} give the replies and take the steps that they did`,
    needsRelease,
    async () => {
      const harness = join(oldRelease(release), "../../dist/test", path);
      const old = (await import(
        pathToFileURL(harness).href
      )) as typeof import("../support/engine/harness.ts");
      const cases = caseFiles
        .flatMap((file) => readCases<ScriptCase>(file))
        .filter(({ script }) => !script.startsWith("#!"));
      const limitsOfOld = [
        "local most local function f(n) most = n f(n + 1) end pcall(f, 1) return most",
        "local most local function f(n) most = n pcall(f, n + 1) end f(1) return most",
        "local most local function f(n, ...) most = n f(n + 1, n, ...) end pcall(f, 1) return most",
        "local most local function f(n) most = n coroutine.wrap(f)(n + 1) end pcall(f, 1) return most",
        "local function f(n) if n == 0 then error('end', 2) end return f(n - 1) end return f(5000)",
        `local a return ${list(250, () => "a", " or ")}`,
      ].map((script) => ({ script, reply: "" }));
      const variants = [
        ...cases.map(
          (each, i) => [measured(each, 0), measured(each, 600), measured(each, 3, "coroutine")][i % 3]!,
        ),
        ...limitsOfOld.flatMap((each) => [each, measured(each, 600), measured(each, 3, "coroutine")]),
      ];
      const different = variants.flatMap((each) => {
        const engine = new Engine([1, 2]);
        engine.raiseVersion(version);
        const [now, then] = [new EngineClient(engine), old.newestClient()].map((client) =>
          client.run(...wordsOf(each)),
        );
        return now === then ? [] : [`${each.script}\n    was ${then}\n    is  ${now}`];
      });
      assert.deepEqual(different, []);
    },
  );

const crashes = [
  "endless recursion in a constructor",
  "endless recursion with 7,000 arguments",
  "a function name of 50,000 fields",
  "500,000 results to string.char",
  "a cycle with a raised JSON depth",
  "struct.pack of 8 GB",
];

for (const name of crashes) {
  test(`a data directory that crashed the old release starts: ${name}`, needsRelease, async () => {
    using folder = new TemporaryFolder();
    const { script } = extremes.find((each) => each.name === name)!;
    await using old = await SpawnedNode.startWith(
      { program: oldRelease(secondRelease) },
      "--data",
      folder.path,
    );
    using writer = await RawClient.connectForBytes(old.port);
    assert.equal(show(await writer.call("SET", "before", "kept")), "OK");
    writer.call("EVAL", script, "0").catch(() => {});
    assert.match((await old.running.ended).stderr, /RangeError/);

    await using node = await SpawnedNode.startIn(folder.path);
    using reader = await RawClient.connectForBytes(node.port);
    assert.equal(show(await reader.call("GET", "before")), '"kept"');
  });
}
