import assert from "node:assert/strict";
import { test } from "node:test";
import { introducedIn } from "../../src/engine/version.ts";
import { previous, requirePreviousRelease } from "../support/old-release.ts";
import { testSize } from "../support/test-size.ts";
import { currentBuild } from "../transcripts/engine/build.ts";
import { loadBuild } from "../transcripts/engine/release-build.ts";
import { releasedVersions } from "../transcripts/engine/transcript.ts";
import { caseFiles, readCases, type ScriptCase, wordsOf } from "./cases.ts";
import { extremes, list } from "./extremes.ts";

const needsRelease = requirePreviousRelease(
  "test/transcripts/engine has the recorded results of other scripts",
);

/** Wraps a script so that its reply also shows the steps that it took, and so that it runs below `calls` other calls. */
function measured({ script, ...rest }: ScriptCase, calls: number, comment = ""): ScriptCase {
  const descend = "local function descend(n) if n == 0 then return (body()) end return (descend(n - 1)) end";
  const result = `local isOk, value = pcall(descend, ${calls}) return {tostring(os.clock()), isOk, value}`;
  return { ...rest, script: `local function body(...) ${script}\nend ${descend} ${result} -- ${comment}` };
}

/** Executes a command at an engine version, in the working tree and in the previous release. */
async function loadEngines(): Promise<(version: number, words: readonly string[]) => string[]> {
  const builds = [currentBuild, await loadBuild(previous)];
  return (version, words) =>
    builds.map(({ EngineClient }) => {
      const client = new EngineClient();
      client.engine.raiseVersion(version);
      return client.run(...words);
    });
}

// Each release has passed this comparison with the one before it. The first release has no scripts.
const versions = releasedVersions.slice(1);

for (const version of testSize([versions[0]!, versions.at(-1)!], versions))
  test(
    `scripts of engine version ${version} give the replies and take the steps that they did`,
    needsRelease,
    async () => {
      const run = await loadEngines();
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
        const [now, then] = run(version, wordsOf(each));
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

for (const name of crashes)
  test(
    `a script that crashed release 0.1.0 has a result at its engine version: ${name}`,
    needsRelease,
    async () => {
      const { script } = extremes.find((each) => each.name === name)!;
      const [now, then] = (await loadEngines())(introducedIn.applications, wordsOf({ script, reply: "" }));
      assert.equal(now, then);
    },
  );
